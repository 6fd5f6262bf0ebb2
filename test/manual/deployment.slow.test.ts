import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { assertShows } from "./guide.ts"
import { deploy, DEPLOYMENT as PAGE, withAnyMachine } from "./support/deployed-server.ts"
import { pageBlocks } from "./support/page-blocks.ts"
import { untilPrinted } from "./support/program-output.ts"

const { command, shown } = pageBlocks(PAGE, withAnyMachine)

it.live("the deployed server accepts its tokens, and a standby takes over when it is killed", () =>
  Effect.gen(function* () {
    const { run, serve, shop, payAlice, statusWith } = yield* deploy([], {})
    assertShows(yield* run(command("blockwatcher check")), shown("seed files"))
    const tokenOutput = yield* run(command("token new"))
    const bobsToken = /\S{32,}/.exec(tokenOutput)![0]

    const first = yield* serve({ BLOCKWATCHER_TOKENS_FILE: "etc/blockwatcher/tokens.yaml" })
    assertShows(yield* statusWith(/has 0 of 12 confirmations/), shown("NETWORK"))
    yield* run("npx blockwatcher status", { exitCode: 1 })
    yield* run("npx blockwatcher status", { env: { BLOCKWATCHER_API_TOKEN: bobsToken } })
    assert.notInclude(first.output.stdout, "level=WARN")

    const standby = yield* serve({ BLOCKWATCHER_PORT: "0" })
    yield* untilPrinted(standby, `process ${first.pid}`)
    assertShows(standby.output.stdout, shown("on standby"))

    yield* first.kill
    yield* payAlice(250n)
    const [delivery] = yield* shop.waitUntil((requests) => requests.length > 0)
    assert.include(delivery!.body.toString(), '"250000000"')
    assertShows(standby.output.stdout, shown("took over"))
  }),
)
