import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { freePort } from "../support/free-port.ts"
import { type Received, respond, startReceiver } from "../support/receiver.ts"
import { wait } from "../support/wait.ts"
import { assertShows } from "./guide.ts"
import { deploy, withAnyMachine } from "./support/deployed-server.ts"
import { pageBlocks } from "./support/page-blocks.ts"
import { untilPrinted } from "./support/program-output.ts"

const PAGE = "docs/guides/monitoring.md"
const TOKEN = "YOUR_TOKEN"

const { command, shown } = pageBlocks(PAGE, withAnyMachine)

/** The texts in a message to Slack. */
const textOf = ({ body }: Received): string =>
  Array.from(body.toString().matchAll(/"text":("(?:[^"\\]|\\.)*")/g), ([, text]) => JSON.parse(text!)).join("\n")

it.live("an outage is reported and ends, and a rejected match is found and replayed", () =>
  Effect.gen(function* () {
    const slack = yield* startReceiver()
    slack.always(respond(200, { body: "ok" }))
    const heartbeat = yield* startReceiver()
    // The test saves prometheus.yml with the other files, but runs no Prometheus.
    const prometheusTarget = [":4000", `:${yield* wait(freePort)}`] as const
    const { origin, run, serve, endpoint, shop, payAlice, statusWith } = yield* deploy(
      [PAGE],
      {
        SLACK_URL: slack.origin,
        BLOCKWATCHER_HEARTBEAT_URL: heartbeat.origin,
      },
      [prometheusTarget],
    )
    const follow = (text: string, env = {}) => run(command(text), { env: { BLOCKWATCHER_API_TOKEN: TOKEN, ...env } })
    const slackMessage = (index: number) =>
      Effect.map(
        slack.waitUntil((requests) => requests.length > index, 180_000),
        (requests) => textOf(requests[index]!),
      )
    const statusCodeOf = (path: string) => wait(async () => (await fetch(origin + path)).status)

    const server = yield* serve()
    yield* follow("test-sink")
    assertShows(yield* statusWith(/has 0 of 12 confirmations/), shown("Nothing needs attention"))
    yield* heartbeat.waitUntil((requests) => requests.length > 0)
    assert.notInclude(server.output.stdout, "level=WARN")

    endpoint.fateOf = () => "fail"
    yield* payAlice(250n)
    assertShows(yield* statusWith(/critical +network eth.*HTTP 503/), shown("failing"))
    const paths = ["/healthz", "/servingz", "/readyz", "/metrics"]
    assert.deepEqual(yield* Effect.forEach(paths, statusCodeOf), [200, 200, 503, 401])
    assertShows(yield* slackMessage(1), shown("fault: node_down"))
    yield* untilPrinted(server, "no heartbeat: network eth: ")
    assertShows(server.output.stdout, shown("no heartbeat"))

    endpoint.fateOf = () => "answer"
    yield* shop.waitUntil((requests) => requests.length === 1)
    assertShows(yield* slackMessage(2), shown("Resolved"))

    shop.next(respond(400))
    const TX = yield* payAlice(400n)
    assertShows(yield* statusWith(/has 1 dead letter/), shown("replay --group"))
    assertShows(yield* follow("blockwatcher explain", { TX }), shown("It matched"))
    assertShows(yield* follow("dead-letters list"), shown("ATTEMPTS"))

    const headers = { authorization: `Bearer ${TOKEN}` }
    const metrics = yield* wait(async () => (await fetch(`${origin}/metrics`, { headers })).text())
    for (const name of ["faults", "lag_seconds", "dead_letters"]) assert.include(metrics, `\nblockwatcher_${name}{`)

    assertShows(yield* follow("dead-letters replay"), shown("1 delivered"))
    assert.include(shop.requests.at(-1)!.body.toString(), '"400000000"')
    yield* statusWith(/Nothing needs attention/)
  }),
)
