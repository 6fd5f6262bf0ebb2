import { assert, describe, it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { SourcePlugin } from "../../../core/plugin/index.ts"
import { FAR_FUTURE } from "../../support/routing.ts"
import { ScriptedFeed, scriptedSource } from "../../support/scripted-source.ts"
import { NOWHERE, PAUSED, RESOURCES, startApi, VAULT } from "./api.ts"

const shop = SourcePlugin.make({
  ...scriptedSource(new ScriptedFeed(), "shop"),
  selector: Schema.Struct({
    name: Schema.String,
    include: Schema.optionalKey(Schema.String),
    orders: Schema.optionalKey(Schema.Array(Schema.Struct({ customer: Schema.optionalKey(Schema.String) }))),
  }),
})

/** Each network is named like its plugin's field in `select`. */
const networks = [
  ...RESOURCES.networks,
  { id: "evm_rpc", module: "evm-rpc", config: { chain_id: 1, url: NOWHERE } },
  { id: "evm_mempool", module: "evm-mempool", config: { chain_id: 1, url: NOWHERE } },
  { id: "bitcoin_rpc", module: "bitcoin-rpc", config: { chain: "bitcoin", url: NOWHERE } },
  { id: "solana_rpc", module: "solana-rpc", config: { chain: "mainnet", url: NOWHERE } },
  { id: "shop", module: "shop", config: {} },
]
const start = startApi({ plugins: [shop], resources: { ...RESOURCES, networks } })

const OWNER = 'owner: "So11111111111111111111111111111111111111112"'
const EVENT = `event: "${PAUSED}"`
const UNSET_OR_NULL = [{}, { v: null }]

type Selection = readonly [plugin: string, kind: string | null, keys: string, typeOfVariable: string]

const typed = ([plugin, kind, keys]: Selection) =>
  `{ id: "m", network: "${plugin}", select: { ${plugin}: { ${kind ? `${kind}: { ${keys} }` : keys} } } }`
const untyped = ([plugin, kind, keys]: Selection) =>
  `{ id: "m", network: "${plugin}", selector: { ${kind ? `kind: "${kind}",` : ""} ${keys} } }`
const put = (selection: Selection, spell = typed) =>
  `mutation ($v: ${selection[3]}) { putMonitor(input: ${spell(selection)}) { selector } }`

const TOKEN: Selection = ["evm_rpc", "event", `address: $v, ${EVENT}`, "JSON"]

describe("a variable without a value", () => {
  it.live("is refused anywhere in a put if it is unset, and means the default if it is null", () =>
    Effect.gen(function* () {
      const api = yield* start
      const monitor = `id: "x", network: "x", selector: { kind: "block" }`
      const config = `chain_id: 1, url: "${NOWHERE}", abi_services: false, confirmations: $v`
      for (const [kind, name, keys, type, path] of [
        ["monitor", "putMonitor", `${monitor}, predicate: $v`, "String", "predicate"],
        ["monitor", "putMonitor", `${monitor}, gate: { type: MAX_ONCE, window: "1m", by: $v }`, "String", "gate.by"],
        ["sink", "putSink", 'id: "x", plugin: { log: {} }, confirmations: $v', "JSON", "confirmations"],
        ["network", "putNetwork", `id: "x", plugin: { evm_rpc: { ${config} } }`, "JSON", "config.confirmations"],
        [
          "route",
          "putRoute",
          'id: "x", match: { monitors: $v, networks: ["x"] }, sinks: ["x"]',
          "[ID!]",
          "match.monitors",
        ],
      ] as const) {
        const mutation = `mutation ($v: ${type}) { ${name}(input: { ${keys} }) { id } }`
        const before = yield* api.read(kind)
        const [error] = (yield* api.send(mutation)).errors
        assert.deepStrictEqual(yield* api.read(kind), before)
        assert.strictEqual(error?.extensions?.code, "INVALID")
        assert.include(error?.message, `${path}: has an unset variable`)
        assert.deepStrictEqual((yield* api.send(mutation, { v: null })).errors, [])
      }
      const list = 'mutation ($v: String) { putList(input: { id: "x", values: [], ifRevision: $v }) { id } }'
      assert.include((yield* api.send(list)).errors[0]?.message, "ifRevision: has an unset variable")
    }),
  )

  it.live("is refused if it is unset in an update that replaces the selector", () =>
    Effect.gen(function* () {
      const api = yield* start
      const select = '{ evm_rpc: { call: { address: $v, function: "function pause()" } } }'
      const update = `mutation ($v: JSON) { updateMonitor(input: { id: "x", select: ${select} }) { id } }`
      assert.include((yield* api.send(update)).errors[0]?.message, "selector.address: has an unset variable")
    }),
  )

  it.live("is refused in a filter of select as in selector, for every source", () =>
    Effect.gen(function* () {
      const api = yield* start
      const filters: ReadonlyArray<Selection> = [
        TOKEN,
        ["evm_rpc", "event", `args: $v, ${EVENT}`, "JSON"],
        ["evm_rpc", "event", 'args: { to: $v }, event: "event Paid(address indexed to)"', "JSON"],
        ["evm_rpc", "transaction", `from: "${VAULT}", creation: $v`, "Boolean"],
        ["evm_rpc", "native_transfer", "to: $v, depth: any", "JSON"],
        ["evm_mempool", "call", 'address: $v, function: "function pause()"', "JSON"],
        ["bitcoin_rpc", "output", "to: $v", "JSON"],
        ["bitcoin_rpc", "output", "min_value: $v", "JSON"],
        ["solana_rpc", "token_balance", `${OWNER}, mint: $v`, "JSON"],
        ["solana_rpc", "token_balance", `${OWNER}, direction: $v`, "SelectSolanaRpcTokenBalanceDirection"],
        ["shop", null, 'name: "Transfer", include: $v', "String"],
        ["shop", null, 'name: "Transfer", orders: [{ customer: $v }]', "String"],
      ]
      for (const filter of filters) {
        for (const variables of UNSET_OR_NULL) {
          const [error] = (yield* api.send(put(filter), variables)).errors
          assert.strictEqual(error?.extensions?.code, "INVALID", put(filter))
          assert.strictEqual(error?.message, (yield* api.send(put(filter, untyped), variables)).errors[0]?.message)
        }
      }
      assert.isNull(yield* api.read("monitor", "m"))
    }),
  )

  it.live("is refused wherever a monitor is tried", () =>
    Effect.gen(function* () {
      const api = yield* start
      const input = typed(TOKEN)
      for (const query of [
        `query ($v: JSON) { checkMonitor(input: ${input}) { problems { path } } }`,
        `query ($v: JSON) { ... { tried: testMonitor(input: ${input}) { id } } }`,
        `subscription ($v: JSON) { backtest(input: ${input}, from: 1, to: 2) { __typename } }`,
      ]) {
        const headers = { "content-type": "application/json", accept: "text/event-stream" }
        const request = { method: "POST", headers, body: JSON.stringify({ query }) }
        const answer = yield* Effect.promise(async () => (await fetch(new URL("/graphql", api.url), request)).text())
        assert.include(answer, "selector.address")
      }
    }),
  )

  it.live("omits a key that does not filter if it is null, and other nulls and updates keep their meaning", () =>
    Effect.gen(function* () {
      const api = yield* start
      const accepted: ReadonlyArray<Selection> = [
        ["evm_rpc", "event", `address: null, abi: $v, reads: $v, logs: $v, ${EVENT}`, "JSON"],
        ["evm_rpc", "event", `include: $v, ${EVENT}`, "[SelectEvmRpcEventInclude!]"],
        ["bitcoin_rpc", "output", "coinbase: $v", "Boolean"],
        ["solana_rpc", "token_balance", `${OWNER}, include: $v`, "[SelectSolanaRpcTokenBalanceInclude!]"],
      ]
      for (const selection of accepted) {
        assert.deepStrictEqual((yield* api.send(put(selection), { v: null })).errors, [])
        yield* api.resources.deleteMonitor("m")
      }
      const kinds = `mutation ($event: SelectEvmRpcEventInput, $call: SelectEvmRpcCallInput) {
        putMonitor(input: { id: "any", network: "x", select: { evm_rpc: { event: $event, call: $call } } }) { id }
      }`
      assert.deepStrictEqual(
        (yield* api.send(kinds, { event: { event: PAUSED, address: null }, call: null })).errors,
        [],
      )

      yield* api.send(put(TOKEN), { v: VAULT })
      const update = put(TOKEN).replace("putMonitor", "updateMonitor")
      assert.propertyVal((yield* api.send(update)).data.updateMonitor.selector, "address", VAULT)
      assert.notProperty((yield* api.send(update, { v: null })).data.updateMonitor.selector, "address")
    }),
  )

  it.live("is refused if it leaves the matcher of a silence or route empty", () =>
    Effect.gen(function* () {
      const api = yield* start
      for (const [name, rest] of [
        ["putSilence", `until: "${FAR_FUTURE}"`],
        ["putRoute", 'sinks: ["chat"]'],
      ]) {
        const putWith = (keys: string) =>
          `mutation ($v: [ID!]) { ${name}(input: { id: "new", match: { ${keys} }, ${rest} }) { id } }`
        for (const variables of UNSET_OR_NULL) {
          for (const keys of ["monitors: $v", "networks: $v, severity: null, labels: {}", "labels: { team: $v }"]) {
            const { errors } = yield* api.send(putWith(keys), variables)
            assert.include(errors[0]?.message ?? "accepted", `match.${keys.split(":")[0]}`)
          }
        }
      }
      for (const match of [{}, { monitors: null }]) yield* api.put("silence", { match, until: FAR_FUTURE })
    }),
  )

  it.live("is refused as undefined in a program's filter", () =>
    Effect.gen(function* () {
      const { putSilence, putMonitor } = (yield* start).resources
      yield* Effect.flip(putSilence({ id: "s", match: { monitors: undefined }, until: FAR_FUTURE }))
      const selector = { kind: "event", event: PAUSED, address: undefined }
      yield* Effect.flip(putMonitor({ id: "m", network: "x", selector }))
    }),
  )
})
