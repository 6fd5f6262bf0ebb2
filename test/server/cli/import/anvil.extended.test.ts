import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import * as viem from "viem"
import type { Address, Hex } from "viem"
import { ACCOUNT, type Anvil, anvil } from "../../../support/anvil.ts"
import contracts from "../../../support/contracts/Scripted.json" with { type: "json" }
import { startServe } from "../../../support/process.ts"
import { startReceiver } from "../../../support/receiver.ts"
import { waitUntil } from "../../../support/wait.ts"
import { ABI, BATCH, imported, MOVED, network, NOTED, PAID, PAY, plain } from "./project.ts"

const [SHOP, TWIN, OTHER, ANN, LAST] = [..."abcde"].map((digit) => `0x${digit.repeat(40)}`) as [
  Address,
  Address,
  Address,
  Address,
  Address,
]
const WALLET = "0x70997970c51812dc3a010c7d01b50e0d17dc79c8"
const GWEI = 10n ** 9n
const HUGE = 2n ** 200n

type Args = ReadonlyArray<any>
type Log = readonly [emitter: Address, signature: string, args: Args]

interface Sent {
  readonly from?: Address
  readonly to: Address | null
  readonly value?: bigint
  readonly call?: readonly [signature: string, args: Args]
  readonly logs?: ReadonlyArray<Log>
  readonly reverts?: true
  readonly fees?: { gas?: bigint; gasPrice?: bigint; maxFeePerGas?: bigint; maxPriorityFeePerGas?: bigint }
}

const paid = (emitter: Address, amount: bigint, payee: Address = ANN): Log => [emitter, PAID, [OTHER, payee, amount]]
const logging = (signature: string, ...args: Args): Sent => ({ to: OTHER, logs: [[SHOP, signature, args]] })

const SENT: ReadonlyArray<Sent> = [
  { to: SHOP, call: [PAY, [ANN, 100n]], logs: [paid(SHOP, 100n)] },
  { to: SHOP, call: [PAY, [TWIN, 101n]], value: 5n, fees: { gas: 700_000n } },
  { to: SHOP, call: [PAY, [ANN, 500n]], reverts: true },
  { to: OTHER, call: [PAY, [ANN, 500n]], logs: [paid(OTHER, 500n)] },
  { to: OTHER, logs: [paid(SHOP, 7n), paid(SHOP, 101n, TWIN), paid(TWIN, 300n), paid(SHOP, 102n)] },
  { to: OTHER, logs: [paid(TWIN, HUGE + 1n)], value: 9n, fees: { gasPrice: 30n * GWEI } },
  { to: OTHER, logs: [paid(SHOP, HUGE)], fees: { maxFeePerGas: 90n * GWEI, maxPriorityFeePerGas: 7n * GWEI } },
  { to: OTHER, logs: [paid(SHOP, 900n)], reverts: true },
  { to: SHOP, call: ["close(uint256,bool)", [3n, true]] },
  { to: SHOP, call: ["close(uint256,bool)", [3n, false]], from: WALLET },
  logging(NOTED, "Fatal ERROR: it's \\ gone", true, -5, "0xa1b2c3d4"),
  logging(NOTED, "Über-Fee", false, 0, "0x00b2c3ff"),
  logging(NOTED, "ACTIVE", false, 4, "0xa1000000"),
  logging(BATCH, [10n, 20n], [["Alice", 1, [ANN]]]),
  logging(
    BATCH,
    [200n, 0n, 30n],
    [
      ["Bob", 0, []],
      ["alice cooper", 3, [TWIN]],
    ],
  ),
  logging(BATCH, [], []),
  logging(MOVED, [12n, "Oslo"], "many", 1),
  logging(MOVED, [13n, "Rome"], "few", 2),
  ...[0, 1, 4].map((topics): Sent => ({ to: OTHER, logs: [[SHOP, "unknown", [topics]]] })),
  { to: WALLET, value: 3n },
  { from: WALLET, to: WALLET, value: 1n },
  { from: WALLET, to: ANN, value: 8n, fees: { gasPrice: 10n * GWEI } },
  { from: WALLET, to: null },
  { from: WALLET, to: OTHER, logs: [paid(SHOP, 1n)] },
  { to: ANN, value: 8n },
]

const itemOf = (signature: string): any => ABI.find(({ name }) => signature.startsWith(`${name}(`))

const encodeLog = ([emitter, signature, args]: Log) => {
  if (signature === "unknown") return { emitter, topics: Array(args[0]).fill(viem.zeroHash), data: "0x0102" as Hex }
  const item = itemOf(signature)
  const indexed = item.inputs.filter((input: any) => input.indexed).length
  const topics = viem.encodeEventTopics({ abi: [item], args: args.slice(0, indexed) }) as Array<Hex>
  return { emitter, topics, data: viem.encodeAbiParameters(item.inputs.slice(indexed), args.slice(indexed)) }
}

const inputOf = ({ to, call, logs = [], reverts }: Sent): Hex => {
  if (to === null) return "0x00"
  const types = viem.parseAbiParameters("(address emitter, bytes32[] topics, bytes data)[], bool")
  const script = viem.encodeAbiParameters(types, [logs.map(encodeLog), reverts === true])
  const start = call ? viem.encodeFunctionData({ abi: [itemOf(call[0])], args: call[1] }) : "0x00000000"
  return viem.concat([start, script, viem.toHex(viem.size(script), { size: 32 })])
}

/** Mines them in one block, so that they share their time. */
const mine = async ({ client }: Anvil, transactions: ReadonlyArray<Sent>) => {
  await client.setAutomine(false)
  const hashes: Array<Hex> = []
  for (const sent of transactions) {
    const { from: account = ACCOUNT, to, value, fees } = sent
    hashes.push(
      await client.sendTransaction({ account, to, value, data: inputOf(sent), gas: 300_000n, ...fees } as any),
    )
  }
  await client.mine({ blocks: 1 })
  return Promise.all(
    hashes.map(async (hash, i) => {
      const { gasUsed, status } = await client.getTransactionReceipt({ hash })
      const { call, logs = [], reverts } = transactions[i]!
      assert.strictEqual(status, reverts ? "reverted" : "success")
      return { ...(await client.getTransaction({ hash })), gasUsed, status, call, logs: reverts ? [] : logs }
    }),
  )
}
type Mined = Awaited<ReturnType<typeof mine>>[number]

/** A condition as it is written, and what the documentation says that it means. */
type OfArgs = readonly [signature: string, expression: string | null, holds: (...args: Args) => boolean]
type OfTransaction = readonly [status: string, expression: string | null, holds: (transaction: Mined) => boolean]

interface Case {
  readonly addresses?: ReadonlyArray<Address>
  readonly events?: ReadonlyArray<OfArgs>
  readonly functions?: ReadonlyArray<OfArgs>
  readonly transactions?: ReadonlyArray<OfTransaction>
  /** The report must say that it can alert twice. */
  readonly repeats?: true
}

const selects = ({ addresses = [SHOP], events = [], functions = [], transactions = [] }: Case, mined: Mined) => {
  const isWatched = (address: string | null) => addresses.includes(address?.toLowerCase() as Address)
  const meets = (conditions: ReadonlyArray<OfArgs>, signature: string, args: Args) =>
    conditions.some(([wanted, , holds]) => wanted === signature && holds(...args))
  const logs = mined.logs.filter(([emitter]) => isWatched(emitter))
  const hasStatus = (status: string) => status === "Any" || (status === "Success") === (mined.status === "success")
  if (!isWatched(mined.from) && !isWatched(mined.to) && logs.length === 0) return false
  if (transactions.length > 0 && !transactions.some(([status, , holds]) => hasStatus(status) && holds(mined)))
    return false
  return (
    events.length + functions.length === 0 ||
    logs.some(([, signature, args]) => meets(events, signature, args)) ||
    (mined.call !== undefined && isWatched(mined.to) && meets(functions, ...mined.call))
  )
}

const always = () => true
const onEvent = (...condition: OfArgs): Case => ({ events: [condition] })
const onTransaction = (expression: string, holds: OfTransaction[2]): Case => ({
  addresses: [SHOP, TWIN, WALLET],
  transactions: [["Any", expression, holds]],
})

const CASES: ReadonlyArray<Case> = [
  {},
  { addresses: [WALLET] },
  { addresses: [SHOP, TWIN, WALLET] },
  { addresses: [SHOP, TWIN], events: [[PAID, null, always]] },
  onEvent(PAID, "amount > 100", (_, __, amount) => amount > 100),
  onEvent(PAID, "amount>=100 and amount<=100", (_, __, amount) => amount === 100n),
  onEvent(PAID, "amount < 100.5 AND amount >= 1.5", (_, __, amount) => amount < 100.5 && amount >= 1.5),
  onEvent(PAID, `event.amount == ${HUGE}`, (_, __, amount) => amount === HUGE),
  onEvent(PAID, `payee != 0X${"D".repeat(40)}`, (_, payee) => payee !== ANN),
  onEvent(PAID, "amount == 1 OR amount > 100 AND amount < 5", (_, __, amount) => amount === 1n),
  onEvent(PAID, "(amount == 1 OR amount > 100) AND amount > 5", (_, __, amount) => amount > 100),
  onEvent(NOTED, "note == active", (note) => note === "ACTIVE"),
  onEvent(NOTED, "note != 'Active'", (note) => note !== "ACTIVE"),
  onEvent(NOTED, "note CONTAINS 'error: IT\\'s \\\\ '", (note) => note.startsWith("Fatal")),
  onEvent(NOTED, "note starts_with 'üBER' or note ends_with 'IVE'", (note) => !note.startsWith("Fatal")),
  onEvent(NOTED, "urgent == TRUE", (_, urgent) => urgent),
  onEvent(NOTED, "urgent != true AND change != 4", (_, urgent, change) => !urgent && change !== 4),
  onEvent(NOTED, "change > -5.5 AND change < -0.5", (_, __, change) => change === -5),
  onEvent(NOTED, "tag starts_with 0xA1 AND tag contains 'B2'", (...args) => args[3] === "0xa1b2c3d4"),
  onEvent(NOTED, "tag ends_with 'FF' OR tag == 0xA1000000 OR tag == 0xa1", (...args) => args[3] !== "0xa1b2c3d4"),
  onEvent(BATCH, "ids contains '20'", (ids) => ids.includes(20n)),
  onEvent(BATCH, "ids[2] == 30 OR ids[0] < 11", (ids) => ids[2] === 30n || ids[0] < 11),
  onEvent(BATCH, "ids == '[10, 20]'", (ids) => ids.join() === "10,20"),
  onEvent(BATCH, "ids != '[]'", (ids) => ids.length > 0),
  onEvent(BATCH, "crew contains 'ALICE'", (_, crew) => crew[0]?.[0] === "Alice"),
  onEvent(BATCH, `crew contains ${ANN} OR crew contains ${viem.zeroAddress}`, (_, crew) => crew[0]?.[0] === "Alice"),
  onEvent(BATCH, `crew[1].keys[0] == '${TWIN}' AND crew[1].level > 2`, (_, crew) => crew.length === 2),
  onEvent(BATCH, `crew == '[{"user": "alice", "level": 1, "keys": ["${ANN}"]}]'`, (_, crew) => crew.length === 1),
  onEvent(MOVED, 'place == (12, "oslo")', ([id]) => id === 12n),
  onEvent(MOVED, 'place != (12, "Oslo") AND loop == 2', ([id]) => id !== 12n),
  onEvent(MOVED, "place contains 'rome' AND place.0 == 13 AND place[1] == Rome", ([id]) => id === 13n),
  {
    events: [
      [PAID, "amount == 1", (_, __, amount) => amount === 1n],
      [PAID, "amount == 7", (_, __, amount) => amount === 7n],
      [NOTED, "urgent", (_, urgent) => urgent],
      [BATCH, null, always],
    ],
  },
  {
    events: [
      [PAID, "amount == 1", (_, __, amount) => amount === 1n],
      [MOVED, "amount == few", (_, amount) => amount === "few"],
    ],
    repeats: true,
  },
  { functions: [[PAY, "amount > 100", (_, amount) => amount > 100]] },
  { functions: [["close(uint256,bool)", "1 == true", (_, flag) => flag]] },
  { functions: [[PAY, null, always]], events: [[PAID, null, always]], transactions: [["Failure", null, always]] },
  {
    functions: [[PAY, null, always]],
    events: [[PAID, "amount >= 100", (_, __, amount) => amount >= 100]],
    transactions: [
      ["Success", "value == 0 AND gas_limit == 300000", ({ value }) => value === 0n],
      ["Failure", "value > 0", ({ value }) => value > 0n],
    ],
    repeats: true,
  },
  { addresses: [SHOP, TWIN], events: [[PAID, null, always]], transactions: [["Any", "value > 8", (t) => t.value > 8]] },
  { transactions: [["Failure", null, always]] },
  { transactions: [["Success", null, always]] },
  onTransaction("transaction.value >= 5", ({ value }) => value >= 5n),
  onTransaction(`from == '${viem.getAddress(WALLET)}' AND nonce > 1`, (t) => t.from === WALLET && t.nonce > 1),
  onTransaction(`to == '${SHOP}'`, ({ to }) => to === SHOP),
  onTransaction(`to != '${OTHER}'`, ({ to }) => to !== OTHER),
  onTransaction(`input starts_with '${viem.toFunctionSelector(PAY).toUpperCase()}'`, (t) => t.call?.[0] === PAY),
  onTransaction("hash starts_with 0x AND transaction_index < 3", ({ transactionIndex }) => transactionIndex < 3),
  onTransaction("gas_limit > 300000", ({ gas }) => gas > 300_000n),
  onTransaction("gas_used > 30000", ({ gasUsed }) => gasUsed > 30_000n),
  onTransaction(`gas_price == ${30n * GWEI}`, ({ gasPrice }) => gasPrice === 30n * GWEI),
  onTransaction(`max_fee_per_gas >= ${90n * GWEI}`, ({ maxFeePerGas }) => maxFeePerGas === 90n * GWEI),
  onTransaction(`max_priority_fee_per_gas == ${7n * GWEI}`, (t) => t.maxPriorityFeePerGas === 7n * GWEI),
  onTransaction("receipt.status == false AND block.number > 0", ({ status }) => status === "reverted"),
]

const written = (conditions: ReadonlyArray<OfArgs> = []) =>
  conditions.map(([signature, expression]) => ({ signature, expression }))

const monitorOf = (name: string, { addresses = [SHOP], events, functions, transactions = [] }: Case, to = "hook") => ({
  name,
  networks: ["local"],
  addresses: addresses.map((address) => ({ address, contract_spec: address === WALLET ? null : ABI })),
  match_conditions: {
    events: written(events),
    functions: written(functions),
    transactions: transactions.map(([status, expression]) => ({ status, expression })),
  },
  triggers: [to],
})

const webhook = (url: string, title: string, body: string) => ({
  trigger_type: "webhook",
  config: { url: plain(url), headers: { Authorization: "Bearer it's $ecret" }, message: { title, body } },
})

/** Imports the monitors, and runs the result. */
const start = Effect.fnUntraced(function* (monitors: ReadonlyArray<object>, triggers: (origin: string) => object) {
  const node = yield* anvil(["--order", "fifo"])
  const receiver = yield* startReceiver()
  const { data } = yield* Effect.promise(() => node.client.call({ data: contracts.Scripted.bytecode as Hex }))
  for (const address of [SHOP, TWIN, OTHER])
    yield* Effect.promise(() => node.client.setCode({ address, bytecode: data! }))
  const { code, text, out } = yield* imported({
    "networks/local.json": network("local", node.url),
    "triggers/all.json": triggers(receiver.origin),
    ...Object.fromEntries(monitors.map((monitor, i) => [`monitors/${i}.json`, monitor])),
  })
  assert.strictEqual(code, 0, text)
  assert.notInclude(text, "DISABLED")
  const { url } = yield* startServe({ SEEDS_DIR: ".", DATABASE_URL: "memory:" }, { cwd: out })
  const query = JSON.stringify({ query: '{ network(id: "local") { checkpoint { cursor { primary } } } }' })
  const hasStarted = async () => {
    const response = await fetch(url, { method: "POST", body: query, headers: { "content-type": "application/json" } })
    return (await response.text()).includes('{"primary":')
  }
  yield* waitUntil("the network has started", Effect.promise(hasStarted))
  const bodies = (path: string) =>
    receiver.requests.filter((request) => request.path === path).map(({ body }) => JSON.parse(body.toString()))
  return { node, receiver, bodies, report: text }
})

it.live("imported monitors alert on the transactions that the documentation says, once each", () =>
  Effect.gen(function* () {
    const { node, receiver, bodies, report } = yield* start(
      [...CASES.map((one, i) => monitorOf(`case ${i}`, one)), monitorOf("last", { addresses: [LAST] })],
      (origin) => ({ hook: webhook(`${origin}/hook`, "${monitor.name}", "${transaction.hash}") }),
    )
    const mined = yield* Effect.promise(() => mine(node, SENT))
    yield* Effect.promise(() => mine(node, [{ to: LAST }]))
    yield* receiver.waitUntil((requests) => requests.some(({ body }) => body.includes('"last"')))

    const repeating = /can alert twice:\n((?: {2}.*\n)+)/.exec(report)![1]!
    const alerts = Map.groupBy(bodies("/hook"), ({ title }) => title)
    for (const [i, one] of CASES.entries()) {
      const what = `case ${i}: ${JSON.stringify(one)}`
      const expected = mined.flatMap((transaction, index) => (selects(one, transaction) ? [index] : []))
      assert.isTrue(expected.length > 0 && expected.length < mined.length, what)
      const found = (alerts.get(`case ${i}`) ?? []).map(({ body }) => mined.findIndex(({ hash }) => hash === body))
      assert.strictEqual(repeating.includes(`case-${i}-`), one.repeats === true, what)
      assert.sameMembers(one.repeats ? [...new Set(found)] : found, expected, what)
    }
  }),
)

it.live("messages keep their words, and a reorg retracts an alert without losing the next", () =>
  Effect.gen(function* () {
    const body = '"${events.0.args.amount}"\\ {{ 7 * 7 }} {% x %} {# {${transaction.from}}\n${functions.0.args.amount}.'
    const message = {
      title: "${monitor.name}!",
      body: "**Got** `${events.0.args.amount}` {{ 1 }}\nin ${transaction.hash}",
    }
    const { node, receiver, bodies } = yield* start(
      [{ ...monitorOf('Pay "day"', onEvent(PAID, "amount > 7", always)), triggers: ["hook", "chat"] }],
      (origin) => ({
        hook: webhook(`${origin}/hook`, "${monitor.name}", body),
        chat: { trigger_type: "slack", config: { slack_url: plain(`${origin}/chat`), message } },
      }),
    )
    const [first] = yield* Effect.promise(() => mine(node, [SENT[4]!]))
    yield* receiver.waitUntil((requests) => requests.length === 2)
    const alert = { title: 'Pay "day"', body: `"101"\\ {{ 7 * 7 }} {% x %} {# {${ACCOUNT}}\n.` }
    assert.deepStrictEqual(bodies("/hook"), [alert])
    assert.strictEqual(
      receiver.requests.find(({ path }) => path === "/hook")!.headers["authorization"],
      "Bearer it's $ecret",
    )
    assert.include(JSON.stringify(bodies("/chat")), `Got 101 {{ 1 }} in ${first!.hash}`)
    assert.include(JSON.stringify(bodies("/chat")), 'Pay \\"day\\"!')

    // The same transaction returns in another block of the same time.
    const { timestamp } = yield* Effect.promise(() => node.client.getBlock())
    const raw = yield* Effect.promise(() =>
      node.client.request<any>({ method: "eth_getRawTransactionByHash", params: [first!.hash] } as any),
    )
    yield* Effect.promise(async () => {
      await node.client.request<any>({ method: "anvil_rollback", params: [1] } as any)
      await node.client.setNextBlockTimestamp({ timestamp })
      await node.client.setCoinbase({ address: ANN })
      await node.client.sendRawTransaction({ serializedTransaction: raw as Hex })
      await node.mine(2)
    })
    yield* receiver.waitUntil(() => bodies("/hook").length === 3)
    const [, retraction, again] = bodies("/hook")
    assert.include(retraction.body, "Removed by a reorg")
    assert.deepStrictEqual(again, alert)
  }),
)
