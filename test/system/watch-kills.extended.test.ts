import { assert, it } from "@effect/vitest"
import { Effect, Struct } from "effect"
import { parseAbiItem, toHex } from "viem"
import { canonicalJson } from "../../core/model/canonical.ts"
import { previewMonitors } from "../../core/alarms/watches/candidates.ts"
import { startMiningChain } from "../core/alarms/mining-chain.ts"
import { accepted, deliveriesAt, heldOnceAfter } from "../support/consumer.ts"
import { freePort } from "../support/free-port.ts"
import { graphqlData } from "../support/graphql.ts"
import { waitForCheckpoint } from "../support/network.ts"
import { startServe } from "../support/process.ts"
import { startReceiver } from "../support/receiver.ts"
import { choices, isSoak } from "../support/seed.ts"
import { newDatabase } from "../support/shared-postgres.ts"
import { callData } from "../support/standard-contracts.ts"
import { waitFor, waitUntil } from "../support/wait.ts"
import { idPart, networkOf } from "../support/watch-harness.ts"

const ROUNDS = isSoak ? 30 : 3
const TIMEOUT_MS = 600_000 + ROUNDS * 60_000

const PROPOSED = parseAbiItem("event OwnershipTransferStarted(address indexed previousOwner, address indexed newOwner)")

const put = (kind: string) => `mutation ($input: ${kind}Input!) { put${kind}(input: $input) { id } }`
const STATE = `{
  watch(id: "w") { addresses { error monitors { id revision effectiveFrom { primary } } } }
  monitors { id revision }
  servers { address networks }
  faults { kind text }
}`

interface Shown {
  readonly id: string
  readonly revision: string
}

/** A revision stands for the whole definition. */
const revisionsOf = (monitors: ReadonlyArray<Shown>) =>
  monitors.map(({ id, revision }) => `${id} ${revision}`).toSorted()

it.live(
  "two servers on PostgreSQL derive what a calm run does, and tell each alarm once, despite kills, forks and a failing node",
  () =>
    Effect.gen(function* () {
      const random = choices(59)
      const { chain, node, contracts, start } = yield* startMiningChain
      const { safe, own, one, two } = yield* Effect.promise(async () => {
        const wallet = await contracts.safe("1.4.1")
        const [first, ...others] = [
          await contracts.token("OWN"),
          await contracts.token("ONE"),
          await contracts.token("TWO"),
        ]
        for (const token of others) {
          await contracts.send(token, "transferOwnership(address)", wallet)
          await contracts.execute(wallet, token, callData("acceptOwnership()"))
        }
        await contracts.send(first, "mint(address,uint256)", wallet, 10n ** 9n)
        await chain.mine(10)
        return { safe: wallet, own: first, one: others[0]!, two: others[1]! }
      })
      /** Each round has another limit and name, and every other one lacks a token whose owner has other contracts. */
      const watchOf = (round: number) => ({
        id: "w",
        presets: { "funds-leaving": { percent: 20 + round } },
        addresses: [own, one, safe, ...((ROUNDS - round) % 2 === 0 ? [two] : [])].map((address, i) => ({
          network: "n",
          address,
          name: `Contract ${i} of round ${round}`,
        })),
      })

      const calm = yield* Effect.scoped(
        Effect.gen(function* () {
          const { resources, monitor } = yield* start()
          yield* resources.putWatch(watchOf(ROUNDS))
          yield* monitor(`${idPart(safe)}-funds-leaving-${idPart(own)}`)
          for (const address of [safe, own, one, two]) {
            const inspection = yield* resources.inspectAddress("n", address)
            const { monitors } = yield* previewMonitors({ resources, inspection, existing: new Map() }, {}, {})
            for (const { definition } of monitors) yield* monitor(definition.id)
          }
          return revisionsOf(yield* resources.monitors)
        }),
      )

      const [DATABASE_URL, receiver] = [yield* newDatabase, yield* startReceiver()]
      const startServer = Effect.gen(function* () {
        const address = `127.0.0.1:${yield* Effect.promise(freePort)}`
        const CLUSTER_SECRET = "a secret that both servers of this test share"
        return { address, ...(yield* startServe({ DATABASE_URL, CLUSTER_ADDRESS: address, CLUSTER_SECRET })) }
      })
      const servers = [yield* startServer, yield* startServer]
      const ask = (query: string, input?: object) =>
        Effect.promise(() => graphqlData(servers[random.between(0, 1)]!.url, query, input && { input }))
      const state = Effect.promise(() => graphqlData(servers[0]!.url, STATE))
      const ownerIn = (shown: any) =>
        servers.findIndex(({ address }) =>
          shown.servers.some((s: any) => s.address === address && s.networks.includes("n")),
        )
      const killOwner = Effect.gen(function* () {
        const owner = ownerIn(yield* waitFor("a server owns the network", state, (shown) => ownerIn(shown) >= 0))
        yield* servers[owner]!.kill
        servers[owner] = yield* startServer
      })

      yield* ask(put("Network"), networkOf(node.url))
      yield* ask(put("Sink"), { id: "hook", module: "webhook", config: { url: `${receiver.origin}/hook` } })
      yield* ask(put("Route"), { id: "all", match: {}, sinks: ["hook"] })

      // Whichever server is asked tells why nothing is watched.
      node.fateOf = () => "fail"
      yield* ask(put("Watch"), watchOf(0))
      for (const { url } of servers) {
        const shown = Effect.promise(() => graphqlData(url, STATE))
        yield* waitFor("an error shows", shown, ({ watch }) =>
          watch?.addresses[0].error?.includes("cannot be inspected"),
        )
      }

      const failing = choices(60)
      node.fateOf = () => (failing.chance(0.05) ? "fail" : "answer")
      yield* waitFor("the first monitors are derived", state, ({ monitors }) => monitors.length > 0)
      yield* killOwner
      const alarm = `n-${idPart(own)}-owner-changed`
      yield* waitFor("the alarm runs", state, ({ watch }) =>
        watch.addresses[0].monitors.some((shown: any) => shown.id === alarm && shown.effectiveFrom !== null),
      )

      let proposals = 0
      const propose = Effect.promise(() =>
        contracts.send(own, "transferOwnership(address)", toHex(++proposals, { size: 20 })),
      )
      for (let round = 1; round <= ROUNDS; round++) {
        yield* propose
        yield* Effect.promise(() => chain.mine(4))
        yield* ask(put("Watch"), watchOf(round))
        const told = receiver.requests.length
        yield* propose
        if (random.chance(0.5)) yield* waitUntil("something is told", () => receiver.requests.length > told)
        yield* Effect.promise(() => chain.reorg(random.between(1, 3)))
        yield* propose
        yield* killOwner
      }

      node.fateOf = () => "answer"
      const isCalm = ({ monitors }: any) => canonicalJson(revisionsOf(monitors)) === canonicalJson(calm)
      const last = yield* waitFor(`the monitors are ${calm.join(", ")}`, state, isCalm)
      const derived = last.watch.addresses.flatMap(({ monitors }: any) => monitors) as ReadonlyArray<Shown>
      assert.deepStrictEqual([...new Set(revisionsOf(derived))], calm)
      yield* waitFor("the watch has no fault", state, ({ faults }) => faults.every(({ kind }: any) => kind !== "WATCH"))

      const { blockNumber } = yield* propose
      yield* waitForCheckpoint(servers[0]!.url, "n", Number(blockNumber))
      const logs = yield* Effect.promise(() => chain.client.getLogs({ address: own, event: PROPOSED, fromBlock: 0n }))
      const held = [...heldOnceAfter(deliveriesAt(accepted(receiver.requests), "/hook")).values()]
      assert.isAbove(logs.length, 2 * ROUNDS)
      assert.sameDeepMembers(
        held.map((place) => Struct.pick(place, ["monitor", "hash"])),
        logs.map(({ blockHash }) => ({ monitor: alarm, hash: blockHash })),
      )
    }),
  TIMEOUT_MS,
)
