import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { pad, toEventSelector, toHex } from "viem"
import { receive } from "../../client/index.ts"
import { anvil } from "../support/anvil.ts"
import { printed } from "../support/code-blocks.ts"
import { graphql } from "../support/graphql.ts"
import { type Received, respond, startReceiver } from "../support/receiver.ts"
import { wait, waitFor } from "../support/wait.ts"
import { assertShows, makeProject } from "./guide.ts"
import { ALICE, USDC } from "./support/addresses.ts"
import { pageBlocks } from "./support/page-blocks.ts"
import { logOf } from "./support/program-output.ts"
import { placeToken } from "./support/token.ts"

const PAGE = "docs/how-it-works.md"
const { command } = pageBlocks(PAGE)

const SECRET = `whsec_${Buffer.alloc(32, "secret").toString("base64")}`

const TRANSFER = {
  topics: [
    toEventSelector("Transfer(address,address,uint256)"),
    pad("0x9965507D1a55bcC2695C58ba16FB37d819B0A4dc"),
    pad(ALICE),
  ],
  data: pad(toHex(250_000_000)),
}

const keyOf = ({ headers }: Received) => headers["idempotency-key"]!

/** Compares a request with the page, which indents the JSON and leaves out fields. */
const assertPosted = (request: Received, text: string) => {
  const body = JSON.stringify(JSON.parse(request.body.toString()), null, 1)
  const expected = printed(PAGE, "http", text).replaceAll(/ },?$/gm, "")
  assertShows(`${request.method} ${request.path} Idempotency-Key: ${keyOf(request)} ${body}`, expected)
}

/** The types of the changes that `receive` returns if requests arrive in this order. */
const changesFrom = (requests: ReadonlyArray<Received>) =>
  wait(async () => {
    const options = { secrets: SECRET, store: new Map<string, string>(), holds: () => false }
    const types: Array<string> = []
    for (const { headers, body } of requests) {
      const request = new Request("http://127.0.0.1/hook", { method: "POST", headers, body: body.toString() })
      for (const { type } of await receive(request, options)) types.push(type)
    }
    return types
  })

it.live("Alice's transfer meets a crash, a reorg, a rewind and a dead letter", () =>
  Effect.gen(function* () {
    const node = yield* anvil()
    const receiver = yield* startReceiver()
    const emitter = yield* wait(() => node.deployEmitter())
    yield* placeToken(node, USDC, emitter)
    yield* wait(() => node.mine(298))

    const project = yield* makeProject([PAGE], {
      adapt: [["chain_id: 1,", "chain_id: 31337,"]],
      env: {
        RPC_URL: node.url,
        WEBHOOK_URL: `${receiver.origin}/hook`,
        SIGNING_SECRET: SECRET,
        BLOCKWATCHER_SEEDS_DIR: "seeds",
      },
    })
    const arrival = (count: number) =>
      Effect.map(
        receiver.waitUntil((requests) => requests.length >= count),
        (requests) => requests[count - 1]!,
      )
    const untilAnswerHas = (query: string, text: string) =>
      waitFor(
        `the API answers ${text}`,
        wait(() => graphql(`${project.origin}/graphql`, query).then(JSON.stringify, String)),
        (answer) => answer.includes(text),
      )
    const untilCheckpoint = (block: number) =>
      untilAnswerHas("{ networks { checkpoint { cursor { primary } } } }", `"${block}"`)

    const server = yield* project.start("exec npx blockwatcher serve")
    yield* untilCheckpoint(298)
    assert.notMatch(logOf(server), /WARN|ERROR/i)
    receiver.next({ kind: "hang" })
    yield* wait(() => node.emit(USDC, [TRANSFER]))
    yield* wait(() => node.mine(2))
    const match = yield* arrival(1)
    assertPosted(match, '"type": "match"')

    yield* server.kill
    yield* project.start("exec npx blockwatcher serve")
    const repeat = yield* arrival(2)
    assert.deepStrictEqual([keyOf(repeat), repeat.body], [keyOf(match), match.body])

    yield* wait(() => node.reorg(3))
    yield* wait(() => node.mine(1))
    const retraction = yield* arrival(3)
    assertPosted(retraction, '"type": "retracted"')
    assert.strictEqual(keyOf(retraction), `${keyOf(match)}-r`)

    yield* wait(() => node.emit(USDC, [TRANSFER]))
    yield* wait(() => node.mine(2))
    const minedAgain = yield* arrival(4)
    assert.notStrictEqual(keyOf(minedAgain), keyOf(match))

    // The rewind's retraction fails, and so does the first attempt at the second life.
    yield* untilCheckpoint(304)
    receiver.next(respond(400), respond(400))
    yield* untilAnswerHas('mutation { rewindNetwork(id: "eth", to: { primary: 303 }) { id } }', '"id":"eth"')
    const secondLife = yield* arrival(6)
    assert.strictEqual(keyOf(secondLife), `${keyOf(minedAgain)}-2`)
    yield* untilAnswerHas("{ deadLetters { nodes { kind } } }", "MATCH")
    yield* project.run(command("dead-letters"))
    assert.strictEqual(keyOf(yield* arrival(7)), keyOf(secondLife))

    assert.deepStrictEqual(yield* changesFrom([match, repeat, retraction, repeat]), ["apply", "revert"])
    assert.deepStrictEqual(yield* changesFrom([retraction, match]), [])
    assert.deepStrictEqual(yield* changesFrom([minedAgain, secondLife]), ["apply"])
  }),
)
