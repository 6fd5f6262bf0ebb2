import { assert } from "@effect/vitest"
import { Effect } from "effect"
import {
  encodeErrorResult,
  encodeFunctionData,
  getAddress,
  type Hex,
  parseAbi,
  type PublicClient,
  stringify,
} from "viem"
import { evmFunction } from "../../../../../../plugins/sources/evm-rpc/index.ts"
import { ACCOUNT, anvil } from "../../../../../support/anvil.ts"
import contracts from "../../../../../support/contracts/State.json" with { type: "json" }
import { respond, startReceiver } from "../../../../../support/receiver.ts"
import { inRealTime } from "../../live.ts"
import { monitor, watch } from "../details/watch.ts"

const abi = parseAbi([
  "function setAssets(uint256)",
  "function withdraw(uint256) returns (uint256)",
  "function totalAssets() view returns (uint256)",
  "function convertToAssets(uint256) view returns (uint256)",
  "function reverts() view returns (uint256)",
  "function sender() view returns (address)",
  "function writes() view returns (uint256)",
  "event Withdrawn(address indexed owner, uint256 assets)",
  "error OffchainLookup(address sender, string[] urls, bytes data, bytes4 callback, bytes extra)",
])
const at = (digit: number) => ({ address: getAddress(`0x${`${digit}`.repeat(40)}`), abi })
const CONTRACTS = { Vault: at(1), Unusual: at(2), Guarded: at(3) }
const { Vault, Unusual, Guarded } = CONTRACTS
/** Reverts with the data of its call. */
const ECHO = { address: at(4).address, bytecode: "0x365f5f37365ffd" } as const
const assets = { ...Vault, functionName: "totalAssets" } as const
const reverts = { ...Unusual, functionName: "reverts" } as const

const survey = async (client: PublicClient) => {
  const { hash, transactions, parentHash } = await client.getBlock()
  const logs = await client.getContractEvents({ ...Vault, fromBlock: 0n })
  return Promise.all([
    hash,
    logs.map(({ args, blockNumber, transactionHash, logIndex }) => [args, blockNumber, transactionHash, logIndex]),
    client.getBlockNumber({ cacheTime: 0 }),
    client.getChainId(),
    client.readContract(assets),
    client.readContract({ ...assets, blockTag: "latest" }),
    client.readContract({ ...assets, blockNumber: 1n }),
    client.readContract({ ...assets, blockHash: parentHash }),
    client.readContract(reverts).catch((error) => [error.name, error.cause.name, error.cause.reason]),
    client.readContract({ ...assets, ...at(9) }).catch((error) => error.cause.name),
    client.readContract({ ...Guarded, functionName: "sender", account: ACCOUNT }),
    client.readContract({ ...Guarded, functionName: "writes" }),
    client.simulateContract({ ...Vault, functionName: "withdraw", args: [5n] }).then(({ result }) => result),
    client.multicall({ contracts: [assets], deployless: true }),
    client.getBalance({ address: ACCOUNT }),
    client.getTransactionCount({ address: ACCOUNT }),
    client.getStorageAt({ ...Vault, slot: "0x0" }),
    client.getCode(Vault),
    client.getCode(at(9)),
    client.getTransaction({ hash: transactions[0]! }),
    client.getTransactionReceipt({ hash: transactions[0]! }),
  ])
}

inRealTime(
  "the client of a function answers as a node did whose newest block was the function's",
  Effect.gen(function* () {
    const node = yield* anvil()
    const send = (functionName: "setAssets" | "withdraw", value: bigint) =>
      node.send([{ to: Vault.address, data: encodeFunctionData({ abi, functionName, args: [value] }) }])
    const expected = yield* Effect.promise(async () => {
      for (const [name, { address }] of Object.entries(CONTRACTS)) {
        const { data } = await node.client.call({ data: contracts[name as keyof typeof CONTRACTS].bytecode as Hex })
        await node.client.setCode({ address, bytecode: data! })
      }
      await node.client.setCode(ECHO)
      await send("setAssets", 1003n)
      await send("withdraw", 1n)
      await send("withdraw", 2n)
      const answers = await survey(node.client as unknown as PublicClient)
      await send("withdraw", 4n)
      return answers
    })
    let task: (client: PublicClient) => Promise<unknown>
    let result: unknown
    const ask = evmFunction({
      signature: "function ask() returns (bool)",
      run: async (_, { client }) => (result = await task(client)) !== undefined,
    })
    const { resources } = yield* watch({ url: node.url, chain_id: 31337 }, [], { functions: [ask] })
    const event = "event Withdrawn(address indexed owner, uint256 assets)"
    const asking: any = monitor("ask", { kind: "event", event, reads: { ok: { plugin: "ask" } } })
    const atBlock3 = <A>(next: (client: PublicClient) => Promise<A>) => {
      task = next
      return Effect.map(resources.testMonitor(asking, 3), () => result as A)
    }
    const failureOf = (next: typeof task) => atBlock3((client) => next(client).then(String, String))

    assert.strictEqual(stringify(yield* atBlock3(survey), null, 1), stringify(expected, null, 1))
    assert.strictEqual(yield* atBlock3((client) => client.readContract({ ...assets, blockNumber: 4n })), 1000n)
    assert.lengthOf(yield* atBlock3((client) => client.getLogs({ fromBlock: 3n, toBlock: 4n })), 1)
    const [good, bad] = yield* atBlock3((client) => client.multicall({ contracts: [assets, reverts] }))
    assert.deepStrictEqual([good.result, bad.status], [1000n, "failure"])
    const indexes = Array.from({ length: 500 }, (_, i) => BigInt(i))
    const registry = (client: PublicClient) =>
      Promise.all(indexes.map((i) => client.readContract({ ...Vault, functionName: "convertToAssets", args: [i] })))
    assert.deepStrictEqual(yield* atBlock3(registry), indexes)
    assert.include(yield* failureOf((client) => client.getBlock({ blockNumber: 4n })), "could not be found")
    assert.include(
      yield* failureOf((client) => client.sendRawTransaction({ serializedTransaction: "0x00" })),
      "refuses eth_sendRawTransaction",
    )

    const web = yield* startReceiver()
    web.always(respond(404))
    const data = encodeErrorResult({
      abi,
      errorName: "OffchainLookup",
      args: [ECHO.address, [web.origin], "0x", "0x00000000", "0x"],
    })
    const lookUp = (client: PublicClient) => client.call({ to: ECHO.address, data })
    assert.include(yield* failureOf(lookUp), "reverted")
    assert.isEmpty(web.requests)
    yield* Effect.promise(() => lookUp(node.client as unknown as PublicClient).catch(() => {}))
    assert.lengthOf(web.requests, 1, "an ordinary client follows CCIP-Read")

    const endless = async (client: PublicClient) => {
      for (;;) await client.getBlockNumber().catch(() => {})
    }
    assert.include((yield* Effect.flip(atBlock3(endless))).message, "more than 10,000 calls")
  }),
)
