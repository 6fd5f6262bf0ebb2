import { Blockwatcher, layerSqlite, Resources } from "blockwatcher"
import bitcoinRpc from "blockwatcher/plugins/bitcoin-rpc"
import evmRpc from "blockwatcher/plugins/evm-rpc"
import solanaRpc from "blockwatcher/plugins/solana-rpc"
import { Context, Effect, Layer } from "effect"
import { ACCOUNT, anvil } from "../support/anvil.ts"
import { extended, startBitcoinNode } from "../support/bitcoin-node.ts"
import compiled from "../support/contracts/Settings.json" with { type: "json" }
import { startSafeService } from "../support/safe-service.ts"
import { SolanaLedger } from "../support/solana-ledger.ts"
import { solanaNode } from "../support/solana-node.ts"
import { callData, StandardContracts } from "../support/standard-contracts.ts"
import { ABI } from "./governed/resources.ts"
import { BITCOIN_ADDRESS, SOLANA_ADDRESS } from "./on-call/resources.ts"
import { isSince, type Release } from "./releases.ts"

/** Their addresses follow from the order, so add new ones at the end. */
const deployAll = async (chain: StandardContracts) => {
  const [token, feed] = [await chain.token(), await chain.deploy("Feed")]
  await chain.send(feed, "update(int256)", 1n)
  const all = [
    token,
    feed,
    await chain.deploy("Vault", "address", token),
    await chain.safe("1.4.1"),
    await chain.timelock(),
  ]
  for (const name of ["Council", "Collection", "Silent"] as const) all.push(await chain.deploy(name))
  for (const kind of ["eip-1967", "beacon", "zeppelinos", "eip-1822", "diamond"])
    all.push(await chain.behind(kind, feed, callData("update(int256)", 1n)))
  return all
}

/** A runtime with a network of each source that has presets, and addresses that those fit. */
export const startChains = Effect.fnUntraced(function* (release: Release) {
  const node = yield* anvil()
  const contracts = yield* Effect.promise(() => deployAll(new StandardContracts(node)))
  const pool = yield* Effect.promise(() => new StandardContracts(node).deploy(compiled.Settings))
  const laterKeys = isSince(release, "0.6.0") && { safe_service: { url: (yield* startSafeService()).url } }
  const bitcoin = yield* startBitcoinNode(extended())
  // The wallet has no older coins.
  bitcoin.state.fault = (method, _, honest) => {
    const { chain } = bitcoin.state
    const scanned = { success: true, height: chain.length - 1, bestblock: chain.at(-1)!.hash, unspents: [] }
    return method === "scantxoutset" ? { result: scanned } : honest
  }
  const ledger = new SolanaLedger()
  const mint = ledger.createMint("token", 6).address
  ledger.mine()
  const solana = yield* solanaNode(ledger)
  const network = (id: string, config: object) => ({
    id,
    module: `${id}-rpc`,
    config: { ...config, poll_interval_ms: 100 },
  })
  const runtime = Blockwatcher.layer({
    storage: layerSqlite({ path: ":memory:" }),
    plugins: [evmRpc, bitcoinRpc, solanaRpc],
    resources: {
      networks: [
        network("evm", { url: node.url, chain_id: 31_337, confirmations: 0, abi_services: false, ...laterKeys }),
        // Its blocks are so old that the node seems to be syncing, and the head is no start.
        network("bitcoin", { url: bitcoin.url, chain: "bitcoin", confirmations: 0, start: 1 }),
        network("solana", { url: solana.url }),
      ],
      lists: Object.entries({ evm: ACCOUNT, bitcoin: BITCOIN_ADDRESS, solana: SOLANA_ADDRESS }).map(([id, wallet]) => ({
        id,
        values: [wallet],
      })),
    },
  })
  const mine = Effect.promise(async () => {
    bitcoin.state.chain = extended(bitcoin.state.chain, [])
    ledger.mine()
    await node.client.increaseTime({ seconds: 60 })
    await node.mine(1)
  })
  return { resources: Context.get(yield* Layer.build(runtime), Resources), contracts, pool, mint, mine }
})

/** The monitors of each preset that fits an address, and of the values that change their shape. */
export const generateAll = Effect.fnUntraced(function* (release: Release) {
  const { resources, contracts, pool, mint } = yield* startChains(release)
  const inspect = (network: string, address: string) =>
    address === pool
      ? resources.inspectAddress(network, pool, { abis: { [pool.toLowerCase()]: ABI } })
      : resources.inspectAddress(network, address)
  const token = contracts[0]!
  const plain = isSince(release, "0.10.0") && { payments: "false" }
  const cases: Array<readonly [network: string, address: string, preset: string, values: object]> = [
    ["evm", ACCOUNT, "balance-below", { amount: "5", token }],
    ["evm", ACCOUNT, "deposits", { amount: "5", token }],
    ["evm", ACCOUNT, "deposits", { depth: "any" }],
    ["evm", token, "deposits", { list: "evm", ...plain }],
    ["evm", ACCOUNT, "failed-calls", { count: "3" }],
    ["bitcoin", BITCOIN_ADDRESS, "deposits", { list: "bitcoin", ...plain }],
    ["solana", SOLANA_ADDRESS, "deposits", { amount: "5", token: mint }],
    ["solana", mint, "deposits", { list: "solana", ...plain }],
  ]
  if (isSince(release, "0.6.0"))
    cases.push(["evm", pool, "setting-changed", {}], ["evm", pool, "setting-changed", { page: "FeeSet,oracle" }])
  const subjects = { evm: [ACCOUNT, ...contracts], bitcoin: [BITCOIN_ADDRESS], solana: [SOLANA_ADDRESS, mint] }
  for (const [network, addresses] of Object.entries(subjects))
    for (const address of addresses)
      for (const { preset, missing } of (yield* inspect(network, address)).suggestions)
        cases.push([network, address, preset.name, Object.fromEntries(missing.map(({ name }) => [name, "5"]))])
  for (const { module, name } of yield* resources.presets)
    if (!cases.some(([network, , preset]) => `${network}-rpc` === module && preset === name))
      return yield* Effect.die(new Error(`no address fits the preset ${name} of ${module}; add one`))
  const generated = yield* Effect.forEach(cases, ([network, address, preset, values]) =>
    Effect.flatMap(inspect(network, address), (found) => resources.generateMonitors(found, preset, values)),
  )
  return generated.flat().map(({ definition }) => definition)
})
