/* Our own demo, examples, presets and manual must not make the mistakes that the product warns of. */
import { readFileSync } from "node:fs"
import { join } from "node:path"
import { assert, it } from "@effect/vitest"
import { ConfigProvider, Effect, Layer } from "effect"
import { Blockwatcher, layerSqlite } from "../../../../core/index.ts"
import type { SeedFile } from "../../../../core/services/seeds.ts"
import { credit, eventStore } from "../../../../examples/credit.ts"
import { deposits } from "../../../../examples/deposits/ledger.ts"
import { bitcoinDeposits } from "../../../../plugins/sources/bitcoin-rpc/index.ts"
import { evmDeposits } from "../../../../plugins/sources/evm-rpc/index.ts"
import { solanaDeposits } from "../../../../plugins/sources/solana-rpc/index.ts"
import { ledgerOn } from "../../../../server/devnet/ledger.ts"
import { codeBlocks } from "../../../support/code-blocks.ts"
import { DAI, PLUGINS, scenario, SOLANA_USDC, tokenDeposits, USDC } from "./support.ts"

/** Every message about a risk to payments has this word. */
const RISK = /payment/

const emptyLists = (...ids: ReadonlyArray<string>) => ids.map((id) => ({ id, values: [] }))

/** The seed files that the webhook ledger example writes, after each of its shell blocks that writes some. */
const stagesOfExample = (): ReadonlyArray<ReadonlyArray<SeedFile>> => {
  const files = new Map<string, SeedFile>()
  const blocks = codeBlocks("sh").filter(({ place }) => place.startsWith("examples/webhook-ledger/README.md"))
  return blocks.flatMap(({ code }) => {
    const written = [...code.matchAll(/cat > deposit-seeds\/((\w+)s\/\S+) <<'JSON'\n([^]*?)\nJSON$/gm)]
    for (const [, path, kind, text] of written)
      files.set(path!, { kind: kind as SeedFile["kind"], path: path!, text: text! })
    return written.length === 0 ? [] : [[...files.values()]]
  })
}

it.live(
  "the seeds of the webhook ledger example have no risk",
  scenario(function* ({ start, folder, eth, logged }) {
    const secret = readFileSync(join(folder, "secret"), "utf8")
    const url = eth().config.urls[0]!
    const variables = ConfigProvider.fromEnvRecord({
      BLOCKWATCHER_DEVNET_URL: url,
      BITCOIN_RPC_URL: url,
      LEDGER_SIGNING_SECRET: secret,
      SEEN_SIGNING_SECRET: secret,
    })
    const stages = stagesOfExample()
    assert.lengthOf(stages, 2)
    for (const seeds of stages) {
      const resources = { lists: emptyLists("deposits", "wallets", "btc-deposits") }
      yield* Effect.scoped(start({ resources, seeds })).pipe(Effect.provide(ConfigProvider.layerAdd(variables)))
    }
    assert.isEmpty(logged(RISK))
  }),
)

it.live(
  "the ledgers of the demo and of the examples have no risk",
  scenario(function* ({ eth, btc, solana, ledger, logged }) {
    const common = { storage: layerSqlite({ path: ":memory:" }), plugins: PLUGINS, startAfter: Effect.never }
    const devnet = { ...eth({ chain_id: 31337, confirmations: 0 }), id: "devnet" }
    yield* Effect.scoped(Layer.build(Blockwatcher.layer({ ...common, ...ledgerOn(devnet) })))
    const lists = emptyLists("eth-customers", "btc-customers", "sol-customers", "customers", "wallets")
    const monitors = deposits.map((monitor) => ({ ...monitor, sinks: ["ledger"] }))
    const resources = { networks: [devnet, eth(), btc(), solana], sinks: [ledger], lists, monitors }
    yield* Effect.scoped(Layer.build(Blockwatcher.layer({ ...common, actions: [credit], eventStore, resources })))
    assert.isEmpty(logged(RISK))
  }),
)

// The preset `deposits` is the only one that includes `payment`, and writes the same monitors as these functions.
it.live(
  "the monitors of deposits have no risk with the sink that `init` writes",
  scenario(function* ({ start, eth, btc, solana, logged }) {
    const resources = {
      networks: [eth(), btc({ confirmations: 0 }), solana],
      sinks: [{ id: "log", module: "log", buffer: "DURABLE", config: {} }],
      routes: [{ id: "all", match: {}, sinks: ["log"] }],
      lists: emptyLists("eth", "btc", "solana"),
      monitors: [
        ...evmDeposits({ network: "eth", list: "eth", tokens: [USDC, DAI], own: [] }),
        ...bitcoinDeposits({ network: "btc", list: "btc" }),
        ...solanaDeposits({ network: "solana", list: "solana", tokens: [SOLANA_USDC], own: [] }),
      ],
    }
    yield* start({ resources })
    assert.isEmpty(logged(RISK))
  }),
)

it.live(
  "an alarm that uses no payments has no risk, whatever its network, webhook, tokens and predicate",
  scenario(function* ({ start, sound, eth, signed, logged }) {
    const resources = {
      ...sound,
      networks: [eth({ confirmations: 0 })],
      sinks: [signed],
      monitors: [tokenDeposits({ address: undefined, include: [] }, { predicate: "args.value > 1000" })],
    }
    yield* start({ resources }, { reads: true })
    assert.isEmpty(logged(RISK))
  }),
)
