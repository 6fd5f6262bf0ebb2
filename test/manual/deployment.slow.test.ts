import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { printed } from "../support/code-blocks.ts"
import { deploy, DEPLOYMENT as PAGE, shownOn } from "./deployed-server.ts"
import { assertShows } from "./guide.ts"

it.live("the deployed server accepts its tokens, and a standby takes over when it is killed", () =>
  Effect.gen(function* () {
    const { run, serve, shop, payAlice, statusWith } = yield* deploy([], {})
    assertShows(yield* run(printed(PAGE, "sh", "blockwatcher check")), shownOn(PAGE, "seed files"))
    const tokenOutput = yield* run(printed(PAGE, "sh", "token new"))
    const bobsToken = /\S{32,}/.exec(tokenOutput)![0]

    const first = yield* serve({ BLOCKWATCHER_TOKENS_FILE: "etc/blockwatcher/tokens.yaml" })
    assertShows(yield* statusWith(/has 0 of 12 confirmations/), shownOn(PAGE, "NETWORK"))
    yield* run("npx blockwatcher status", { exitCode: 1 })
    yield* run("npx blockwatcher status", { env: { BLOCKWATCHER_API_TOKEN: bobsToken } })
    assert.notInclude(first.output.stdout, "level=WARN")

    const standby = yield* serve({ BLOCKWATCHER_PORT: "0" })
    yield* standby.waitUntil("it is on standby", () => standby.output.stdout.includes(`process ${first.pid}`))
    assertShows(standby.output.stdout, shownOn(PAGE, "on standby"))

    yield* first.kill
    yield* payAlice(250n)
    const [delivery] = yield* shop.waitUntil((requests) => requests.length > 0)
    assert.include(delivery!.body.toString(), '"250000000"')
    assertShows(standby.output.stdout, shownOn(PAGE, "took over"))
  }),
)
