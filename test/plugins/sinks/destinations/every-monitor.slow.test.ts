/* Every selector with every gate, from a real node through the runtime to all destinations, without a template. */
import { assert, it } from "@effect/vitest"
import { Clock, Effect, Record } from "effect"
import { encodeAbiParameters, encodeFunctionData, type Hex, parseAbi, toEventSelector } from "viem"
import type { SinkPlugin } from "../../../../core/plugin/index.ts"
import alertmanager from "../../../../plugins/sinks/alertmanager/index.ts"
import email from "../../../../plugins/sinks/email/index.ts"
import ntfy from "../../../../plugins/sinks/ntfy/index.ts"
import pagerduty from "../../../../plugins/sinks/pagerduty/index.ts"
import evmMempool from "../../../../plugins/sources/evm-mempool/index.ts"
import evmRpc from "../../../../plugins/sources/evm-rpc/index.ts"
import httpJson from "../../../../plugins/sources/http-json/index.ts"
import { ACCOUNT, anvil } from "../../../support/anvil.ts"
import { DAY_MS } from "../../../support/constants.ts"
import contracts from "../../../support/contracts/State.json" with { type: "json" }
import { startAlertmanager } from "../../../support/destinations/alertmanager.ts"
import { startChat } from "../../../support/destinations/chat.ts"
import { CHATS } from "../../../support/destinations/chats.ts"
import { startSmtp } from "../../../support/destinations/email.ts"
import { startNtfy } from "../../../support/destinations/ntfy.ts"
import { startPagerDuty } from "../../../support/destinations/pagerduty.ts"
import { emitterCall } from "../../../support/emitter.ts"
import { respond, startReceiver } from "../../../support/receiver.ts"
import { networkNow, resourcesOf, startRuntime } from "../../../support/runtime.ts"
import { waitFor } from "../../../support/wait.ts"

const PAYEE = "0x70997970C51812dc3A010C7d01b50e0d17dc79C8"
const MOVE = "function move(address from, address to, uint256 value)"
const NOTE = "event Note(string text, uint256 value)"
const MAX_UINT = 2n ** 256n - 1n

interface Destination {
  readonly id: string
  readonly plugin: SinkPlugin
  readonly config: Readonly<Record<string, unknown>>
  readonly keepsIncidents: boolean
  /** The texts of all its messages, or else of its open incidents. */
  readonly texts: Effect.Effect<ReadonlyArray<string>>
}

const startDestinations = Effect.gen(function* () {
  const chats = yield* Effect.forEach(CHATS, (service) => startChat({ ...service, limits: [] }))
  const [mail, push] = [yield* startSmtp(), yield* startNtfy()]
  const [pager, manager] = [yield* startPagerDuty(Infinity), yield* startAlertmanager()]
  const of = (plugin: SinkPlugin, { config }: Pick<Destination, "config">, texts: Destination["texts"]) => ({
    id: plugin.name,
    plugin,
    config,
    keepsIncidents: plugin === pagerduty || plugin === alertmanager,
    texts,
  })
  const destinations: ReadonlyArray<Destination> = [
    ...chats.map((chat) => ({
      ...of(
        chat.service.plugin,
        chat,
        Effect.sync(() => chat.messages.map(({ text }) => text)),
      ),
      id: chat.service.name,
    })),
    of(
      email,
      mail,
      Effect.sync(() => mail.mails.map(({ text }) => text)),
    ),
    of(
      ntfy,
      push,
      Effect.map(push.published, (all) => all.map(({ title, message }) => `${title}\n${message}`)),
    ),
    of(
      pagerduty,
      pager,
      Effect.sync(() => Array.from(pager.open.values(), ({ payload }) => JSON.stringify(payload))),
    ),
    of(
      alertmanager,
      manager,
      Effect.map(manager.open, (all) => all.map(({ annotations }) => JSON.stringify(annotations))),
    ),
  ]
  const faults = () => [
    ...pager.violations,
    ...chats.flatMap(({ violations, messages }) => [...violations, ...messages.flatMap(({ live }) => live)]),
  ]
  return { destinations, faults }
})

/** Lets a plugin send every delivery on its own and at once. Other tests cover rates and combining. */
const unhurried = (plugin: SinkPlugin): SinkPlugin => ({
  ...plugin,
  make: Effect.fnUntraced(function* (config) {
    let hours = 0n
    const clock: Clock.Clock = Object.create(yield* Clock.Clock, {
      monotonicTimeNanosUnsafe: { value: () => hours++ * 3_600_000_000_000n },
    })
    const { deliverMany: _, ...sink } = yield* Effect.provideService(plugin.make(config), Clock.Clock, clock)
    return sink
  }),
})

/** For each gate, [messages, open incidents] after the silent block, after the last hit, and after the reorg. */
// oxfmt-ignore
const COUNTS = {
  plain:     [[2, 2], [3, 3], [6, 0]],
  threshold: [[1, 1], [1, 1], [3, 0]],
  max_once:  [[1, 1], [1, 1], [2, 0]],
  sum:       [[1, 1], [1, 1], [2, 0]],
  edge:      [[2, 0], [2, 0], [4, 0]],
  absence:   [[1, 1], [2, 0], [4, 0]],
} as const

const GATES = {
  plain: null,
  threshold: { type: "threshold", count: 2, windowMs: DAY_MS },
  max_once: { type: "max_once", windowMs: DAY_MS },
  sum: { type: "sum", of: "5", above: "9", window: "1d" },
  edge: { type: "edge" },
  absence: { type: "absence", window: "1h" },
} as const

/** What the sentence of a plain match says. */
const SENTENCES = {
  event: /250,000 USDC from \S+ to Payee/,
  call: /move on /,
  transaction: /12\.5 ETH/,
  native_transfer: /12\.5 ETH from \S+ to Payee/,
  block: /block \d/i,
  state: /balance is /,
}

const titleOf = (kind: string, gate: string) => `Watch ${kind} by ${gate}!`

it.live(
  "every destination tells matches, digests, alerts and their ends, for every selector and gate",
  () =>
    Effect.gen(function* () {
      const { destinations, faults } = yield* startDestinations
      const node = yield* anvil()
      const { client } = node
      const { token, emitter, start } = yield* Effect.promise(async () => {
        const hash = await client.sendTransaction({ account: ACCOUNT, data: contracts.Stablecoin.bytecode as Hex })
        const { contractAddress } = await client.waitForTransactionReceipt({ hash, pollingInterval: 20 })
        return { token: contractAddress!, emitter: await node.deployEmitter(), start: await client.getBlock() }
      })
      const service = yield* startReceiver()
      service.always(respond(200, { body: JSON.stringify({ results: [{ id: "a", nonce: 4711 }] }) }))

      // The replacements of these blocks have other times, and so no hits.
      const at = (seconds: number) => Number(start.timestamp) + seconds
      const [first, second, silent, last] = [at(100), at(200), at(7_400), at(7_500)]
      const selectors: Record<keyof typeof SENTENCES, Record<string, unknown>> = {
        event: {
          address: token,
          event: "event Transfer(address indexed from, address indexed to, uint256 value)",
          include: ["token"],
        },
        call: { address: token, function: MOVE },
        transaction: { to: PAYEE },
        native_transfer: { to: PAYEE, depth: "transaction" },
        block: {},
        state: { every: 1, reads: { balance: { balance: PAYEE } } },
      }
      const sinks = destinations.map(({ id }) => id)
      const monitors = Record.toEntries(selectors).flatMap(([kind, selector]) =>
        Record.toEntries(GATES).map(([name, gate]) => ({
          id: `${kind}-${name}`,
          title: titleOf(kind, name),
          network: "chain",
          selector: { kind, ...selector },
          predicate: `has(block.timestamp) && block.timestamp in [${name === "edge" ? first : [first, second, last]}]`,
          gate,
          sinks,
        })),
      )
      const chain = { chain_id: 31_337, url: node.url, poll_interval_ms: 100 }
      const names = { [PAYEE]: "Payee" }
      const runtime = yield* startRuntime({
        plugins: [
          evmRpc,
          evmMempool,
          httpJson,
          ...[...new Set(destinations.map(({ plugin }) => plugin))].map(unhurried),
        ],
        resources: {
          networks: [
            {
              id: "chain",
              module: "evm-rpc",
              names,
              config: { ...chain, confirmations: 0, start: Number(start.number) },
            },
            { id: "pool", module: "evm-mempool", config: chain },
            { id: "web", module: "http-json", config: { url: service.origin, items: "results", id: "id" } },
          ],
          sinks: destinations.flatMap(({ id, plugin, config }) => [
            { id, module: plugin.name, config },
            { id: `${id}-digests`, module: plugin.name, config, aggregate: { maxBatch: 2, windowMs: DAY_MS } },
          ]),
          monitors: [
            ...monitors,
            {
              ...monitors[0]!,
              id: "aggregated",
              title: "Aggregated!",
              predicate: `has(block.timestamp) && block.timestamp < ${silent}`,
              sinks: sinks.map((id) => `${id}-digests`),
            },
            {
              id: "hostile",
              title: "Hostile!",
              network: "chain",
              selector: { kind: "event", address: emitter, event: NOTE },
              sinks,
            },
            {
              id: "pending",
              title: "Pending!",
              network: "pool",
              selector: { kind: "transaction", to: ACCOUNT },
              sinks,
            },
            { id: "listed", title: "Listed!", network: "web", selector: { fields: { nonce: "int" } }, sinks },
          ],
        },
      })

      /** Waits until each title is in so many messages or open incidents of every destination. Returns their texts. */
      const shows = (counts: Readonly<Record<string, readonly [messages: number, incidents: number]>>) =>
        Effect.forEach(destinations, ({ id, texts, keepsIncidents }) => {
          const look = Effect.map(texts, (all) => {
            const about = (title: string) => all.filter((text) => text.includes(title))
            const wrong = Object.entries(counts).filter(
              ([title, count]) => about(title).length !== count[Number(keepsIncidents)],
            )
            return { id, keepsIncidents, about, wrong: wrong.map(([title]) => [title, about(title)]) }
          })
          return waitFor(`${id} shows everything`, look, ({ wrong }) => wrong.length === 0, 60_000)
        })
      const countsAfter = (step: 0 | 1 | 2) =>
        Object.fromEntries(
          Object.keys(selectors).flatMap((kind) =>
            Object.entries(COUNTS).map(([gate, counts]) => [titleOf(kind, gate), counts[step]]),
          ),
        )
      const move = encodeFunctionData({ abi: parseAbi([MOVE]), args: [ACCOUNT, PAYEE, 250_000_000_000n] })
      const hits = [
        { to: token, data: move },
        { to: PAYEE, value: 125n * 10n ** 17n },
      ] as const
      const hostile = `<b>claim</b> at https://evil.com @everyone \u202e${"x".repeat(2_000)}`
      const note = emitterCall({
        topics: [toEventSelector(NOTE)],
        data: encodeAbiParameters([{ type: "string" }, { type: "uint256" }], [hostile, MAX_UINT]),
      })
      const mine = (timestamp: number, transactions: Parameters<typeof node.send>[0]) =>
        Effect.promise(async () => {
          await client.setNextBlockTimestamp({ timestamp: BigInt(timestamp) })
          await node.send(transactions)
        })

      yield* waitFor("the network has begun", networkNow(runtime, "chain"), ({ checkpoint }) => checkpoint !== null)
      const before = yield* Effect.promise(() => client.snapshot())
      yield* mine(first, [...hits, { to: emitter, data: note }])
      yield* shows(Record.mapEntries(selectors, (_, kind) => [titleOf(kind, "edge"), [1, 1] as const]))
      yield* mine(second, hits)
      yield* mine(silent, [])
      const others = { "Aggregated!": [1, 2], "Hostile!": [1, 1], "Listed!": [1, 1] } as const
      for (const { id, about } of yield* shows({ ...countsAfter(0), ...others })) {
        for (const [kind, sentence] of Object.entries(SENTENCES)) {
          assert.match(about(titleOf(kind, "plain"))[0]!, sentence, id)
          assert.match(about(titleOf(kind, "absence"))[0]!, /No .* for /, id)
          assert.match(about(titleOf(kind, "threshold"))[0]!, /\b2 /, id)
        }
        assert.match(about("Listed!")[0]!, /4,?711/, id)
        assert.include(about("Hostile!")[0], MAX_UINT.toLocaleString("en-US"), id)
        assert.notMatch(about("Hostile!")[0]!, /evil\.com|@everyone|\u202e/, id)
      }

      yield* mine(last, hits)
      for (const { id, about, keepsIncidents } of yield* shows(countsAfter(1))) {
        for (const { title, gate } of keepsIncidents ? [] : monitors) {
          if (gate?.type === "edge" || gate?.type === "absence") assert.include(about(title)[1], "Resolved after", id)
        }
      }

      yield* Effect.promise(() => client.revert({ id: before }))
      for (let block = 1; block <= 5; block++) yield* mine(at(300 + block), [])
      const retracted = { ...countsAfter(2), "Aggregated!": [3, 0], "Hostile!": [2, 0] } as const
      for (const { id, about, keepsIncidents } of yield* shows(retracted)) {
        for (const { title } of keepsIncidents ? [] : monitors) assert.match(about(title).at(-1)!, /a reorg/, id)
      }

      yield* Effect.promise(async () => {
        await client.setAutomine(false)
        await client.sendTransaction({ account: ACCOUNT, to: ACCOUNT, value: 1n })
      })
      yield* shows({ ...retracted, "Pending!": [1, 1] })
      assert.isEmpty(faults())
      assert.isEmpty((yield* resourcesOf(runtime).sinks).flatMap(({ error }) => error ?? []))
    }),
  600_000,
)
