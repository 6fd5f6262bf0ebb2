/* A template never sends a hole in place of a field whose name is wrong. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import webhook from "../../../../plugins/sinks/webhook/index.ts"
import evmRpc from "../../../../plugins/sources/evm-rpc/index.ts"
import { SimulatedChain } from "../../../../server/devnet/simulated/chain.ts"
import { simulatedNode } from "../../../../server/devnet/simulated/node.ts"
import { addressOf, TRANSFER, transfer } from "../../../../server/devnet/simulated/transfer.ts"
import { lettersOf } from "../../../support/dead-letters.ts"
import { waitForCheckpoint } from "../../../support/network.ts"
import { startReceiver } from "../../../support/receiver.ts"
import { startRuntime } from "../../../support/runtime.ts"

const APPROVAL = "event Approval(address indexed owner, address indexed spender, uint256 value)"

/** Sends one transfer of 7 through each template. Returns the body that was sent, or why none was. */
const outcomesOf = Effect.fnUntraced(function* (templates: ReadonlyArray<string>) {
  const { url } = yield* simulatedNode(new SimulatedChain().mine(1, [transfer(1, 2, 3, 7)]))
  const receiver = yield* startReceiver()
  const sinks = templates.map((body_template, i) => ({
    id: `sink-${i}`,
    module: "webhook",
    config: { url: receiver.origin, body_template: `${i}:${body_template}` },
  }))
  const selector = { kind: "event", address: addressOf(1), event: [TRANSFER, APPROVAL] }
  const runtime = yield* startRuntime({
    plugins: [evmRpc, webhook],
    resources: {
      networks: [{ id: "test", module: "evm-rpc", config: { chain_id: 1, url, confirmations: 0, start: 1 } }],
      sinks,
      monitors: [{ id: "token", network: "test", selector, sinks: sinks.map(({ id }) => id) }],
    },
  })
  yield* waitForCheckpoint(runtime, "test", 1)
  const letters = yield* lettersOf(runtime)
  const bodies = new Map(receiver.requests.map(({ body }) => String(body).split(/:(.*)/, 2) as [string, string]))
  return sinks.map(({ id }, i) => bodies.get(`${i}`) ?? letters.find(({ sink }) => sink === id)!.reason)
})

it.live("a field that does not exist makes a dead letter that names it, however it is printed", () =>
  Effect.gen(function* () {
    const wrong = [
      ["{{ event.args.valeu }}", "event.args.valeu"],
      ["{{ event.args.amount }}", "event.args.amount"],
      ["{{ event['args']['valeu'] | tojson }}", "event.args.valeu"],
      ["{{ 'v' ~ event.args.valeu }}", "event.args.valeu"],
      ["{{ {'v': event.args.valeu} | tojson }}", "event.args.valeu"],
      ["{{ event.args.valeu if event else 0 }}", "event.args.valeu"],
      ["{{ event.args.owner or event.args.form }}", "event.args.form"],
      ["{% set v = event.args.valeu | upper %}{{ v }}", "event.args.valeu"],
      ["{% set v = event.args.valeu %}{{ v }}", "event.args.valeu"],
      ["{% set a = event.args %}{{ a.amount }}", "event.args.amount"],
      ["{{ event.args.valeu | trim | upper }}", "event.args.valeu"],
      ["{{ monitr }}", "monitr"],
      ["{{ message.titel }}", "message.titel"],
    ] as const
    const outcomes = yield* outcomesOf(wrong.map(([template]) => template))
    for (const [i, [, path]] of wrong.entries()) assert.include(outcomes[i], `line 1: ${path} does not exist`)
  }),
)

it.live("optional fields, tests and defaults still work", () =>
  Effect.gen(function* () {
    const right = [
      ["{{ event.args.value }}", "7"],
      ["[{{ event.args.spender }}{{ event.args.owner | upper }}]", "[]"],
      ["[{{ match_id }}{{ payment_id }}{{ sum }}{{ message.labels.team }}]", "[]"],
      ["{{ event.args.memo | default('none') }}", "none"],
      ["{{ (event.args.wad or event.args.amount) | default(0) }}", "0"],
      ["{{ event.args.wad or event.args.value }}", "7"],
      ["{{ event.args.memo | trim or 'none' }}", "none"],
      ["{% set spender = event.args.spender %}{% set s = spender %}[{{ s }}]", "[]"],
      ["{% macro line(a, b) %}{{ a }}{{ b }}{% endmacro %}{{ line(1) }}", "1"],
      ["{% set none_yet = [] %}[{{ none_yet[0] }}]", "[]"],
      ["{% if event.args.memo %}{{ event.args.memo }}{% endif %}{{ event.args.memo is defined }}", "false"],
      ["{{ event.args.memo if event.args.memo | trim else 'none' }}", "none"],
    ] as const
    assert.deepStrictEqual(
      yield* outcomesOf(right.map(([template]) => template)),
      right.map(([, body]) => body),
    )
  }),
)
