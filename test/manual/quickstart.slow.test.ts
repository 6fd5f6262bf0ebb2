import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { shellWord } from "../../core/base/text.ts"
import { launchBrowser } from "../support/browser.ts"
import { newUser, temporaryFolder } from "../support/process.ts"
import { programPath } from "../support/programs.ts"
import { PATIENCE_MS, wait } from "../support/wait.ts"
import { assertShows, makeProject } from "./guide.ts"
import { startDemo, withAnyTraffic } from "./support/demo.ts"
import { pageBlocks } from "./support/page-blocks.ts"

const PAGE = "docs/quickstart.md"

const { command, shown } = pageBlocks(PAGE, withAnyTraffic)

it.live(
  "the demo and a server with the quickstart's files show a match and its retraction, and its link signs in",
  () =>
    Effect.gen(function* () {
      const demo = yield* startDemo()
      const project = yield* makeProject([PAGE], {
        env: newUser(yield* temporaryFolder),
        adapt: [
          ["http://127.0.0.1:8545", demo.rpcUrl],
          ["PORT=4001", "PORT=0"],
        ],
      })
      // The server prints its link only on a terminal.
      const script = shellWord(`set -e\nstty -onlcr\n${command("blockwatcher serve")}`)
      const server = yield* project.start(`exec ${shellWord(programPath("script"))} -qec ${script} /dev/null`)

      yield* server.waitUntil("a match is retracted", () => /"type":"retracted".*\n/.test(server.output.stdout))
      const log = server.output.stdout
      assertShows(log, shown('"type":"match"'))
      assertShows(log, shown('"type":"retracted"'))
      assert.include(log, `"id":"${/"match_id":"(\w+)"/.exec(log)![1]}"`)
      assert.notMatch(log + server.output.stderr, /ERROR|WARN (?!everything after)/)

      assertShows(log, shown("#token="))
      assert.include(yield* project.run("npx blockwatcher status || true"), "NETWORK")
      const { context } = yield* launchBrowser
      yield* wait(async () => {
        const page = await context.newPage()
        const requested: Array<string> = []
        page.on("request", (request) => requested.push(request.url()))
        const link = new URL(/its console is at (\S+)/.exec(log)![1]!)
        await page.goto(link.href)
        await page.getByText("Connected", { exact: true }).waitFor({ timeout: PATIENCE_MS })
        assert.notInclude(page.url(), "bw_")

        const answered = page.waitForResponse(
          (response) => response.request().method() === "POST" && response.url().endsWith("/graphql"),
          { timeout: PATIENCE_MS },
        )
        await page.goto(`${link.origin}/graphql`)
        await page.getByRole("button", { name: "Forget the token" }).waitFor({ timeout: PATIENCE_MS })
        assert.strictEqual((await answered).status(), 200)
        assert.notInclude(requested.join(), "bw_")
      })

      yield* demo.waitUntil("the demo retracts one", () => /Large transfer: Removed.*\n/.test(demo.output.stdout))
      assertShows(demo.output.stdout, shown("token    contract"))
      assertShows(demo.output.stdout, shown("Removed by"))
    }),
)
