/* A cluster in the middle of its upgrade: one server runs the sources of a release with the same tables, and the other today's. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { type Address, keccak256, parseEther, toHex } from "viem"
import { shortHex } from "../../../core/base/format.ts"
import { TRANSFER } from "../../../server/devnet/simulated/transfer.ts"
import { deployTimelock } from "../../plugins/sources/evm-rpc/queues/queues.ts"
import { checkOutServer, isInHistory } from "../../released/checkout.ts"
import type { Release } from "../../released/releases.ts"
import { anvil } from "../../support/anvil.ts"
import { THIEF } from "../../support/constants.ts"
import standIns from "../../support/contracts/Roles.json" with { type: "json" }
import { startPagerDuty } from "../../support/destinations/pagerduty.ts"
import { freePort } from "../../support/free-port.ts"
import { graphqlData } from "../../support/graphql.ts"
import { waitForCheckpoint } from "../../support/network.ts"
import { startServe } from "../../support/process.ts"
import { startReceiver } from "../../support/receiver.ts"
import { newDatabase } from "../../support/shared-postgres.ts"
import { callData, StandardContracts } from "../../support/standard-contracts.ts"
import { wait, waitFor } from "../../support/wait.ts"
import { idPart, networkOf, QUIET } from "../../support/watch-harness.ts"

const CONFIRMATIONS = 6
const CUSTOMER = toHex(0xc0ffee, { size: 20 })

const startMember = Effect.fnUntraced(function* (database: string, options: { readonly program?: string } = {}) {
  const address = `127.0.0.1:${yield* wait(freePort)}`
  const secret = "a secret that both servers of this test share"
  const server = yield* startServe(
    { DATABASE_URL: database, CLUSTER_ADDRESS: address, CLUSTER_SECRET: secret },
    options,
  )
  // Vitest shows this only if the test fails.
  yield* Effect.addFinalizer(() => Effect.sync(() => console.info(server.output.stdout + server.output.stderr)))
  const ask = (query: string, variables?: { input: object }) => wait(() => graphqlData(server.url, query, variables))
  const put = (kind: string, input: object) =>
    ask(`mutation ($input: ${kind}Input!) { put${kind}(input: $input) { id } }`, { input })
  return { ...server, address, ask, put }
})

type Member = Effect.Success<ReturnType<typeof startMember>>

/** Starts both servers, and a network that the released one owns. */
const startCluster = Effect.fnUntraced(function* (release: Release) {
  const [chain, database] = [yield* anvil(), yield* newDatabase]
  const released = yield* startMember(database, { program: yield* checkOutServer(release) })
  yield* released.put("Network", networkOf(chain.url, { start: 0 }))
  const current = yield* startMember(database)

  const untilRead = Effect.flatMap(
    wait(() => chain.client.getBlockNumber()),
    (head) => waitForCheckpoint(current.url, "n", Number(head)),
  )
  const sample = Effect.andThen(
    wait(() => chain.client.increaseTime({ seconds: 30 }).then(() => chain.mine(1))),
    untilRead,
  )
  const untilOwner = ({ ask, address }: Member) =>
    waitFor(`${address} owns the network`, ask("{ servers { address networks } }"), ({ servers }) =>
      servers.some((one: any) => one.address === address && one.networks.includes("n")),
    )
  const moveTo = (member: Member) =>
    Effect.andThen(member.ask(`mutation { moveNetwork(id: "n", to: "${member.address}") { id } }`), untilOwner(member))
  for (const { ask } of [released, current])
    yield* waitFor(
      "the servers reach each other",
      ask("{ servers { reachable } }"),
      ({ servers }) => servers.filter((one: any) => one.reachable).length === 2,
    )
  yield* moveTo(released)
  return { chain, contracts: new StandardContracts(chain), released, current, untilRead, sample, untilOwner, moveTo }
})

type Cluster = Effect.Success<ReturnType<typeof startCluster>>

/** Adds a ledger that waits for confirmations. Each payment has an amount of its own. */
const addLedger = Effect.fnUntraced(function* ({ chain, contracts, released, untilRead }: Cluster) {
  const receiver = yield* startReceiver()
  const token = yield* wait(() => contracts.token())
  const config = { url: receiver.origin }
  yield* released.put("Sink", {
    id: "ledger",
    module: "webhook",
    buffer: "DURABLE",
    confirmations: CONFIRMATIONS,
    config,
  })
  const selector = { kind: "event", address: token, event: TRANSFER }
  yield* released.put("Monitor", { id: "deposits", network: "n", selector, sinks: ["ledger"] })

  const due: Array<number> = []
  const credited = () => receiver.requests.map(({ body }) => Number(JSON.parse(String(body)).event?.args.value))
  let amount = 0
  const pay = wait(async () => {
    await contracts.send(token, "mint(address,uint256)", CUSTOMER, BigInt(++amount))
    return amount
  })

  /** Leaves two payments waiting during a hand-over, and then replaces the second in a reorganisation. */
  const payAcross = Effect.fnUntraced(function* (handOver: Effect.Effect<unknown>) {
    const kept = yield* pay
    yield* pay
    yield* untilRead
    yield* handOver
    yield* wait(() => chain.reorg(1))
    const replacement = yield* pay
    yield* untilRead
    assert.deepStrictEqual(credited(), due)
    due.push(kept, replacement)
    yield* wait(() => chain.mine(CONFIRMATIONS))
    yield* waitFor("the payments are credited", Effect.sync(credited), (all) => all.includes(replacement))
    assert.deepStrictEqual(credited(), due)
  })
  return { due, credited, payAcross }
})

/** Adds a pager that gets all that is critical. */
const addPager = Effect.fnUntraced(function* ({ released, sample }: Cluster) {
  const { config, events, open } = yield* startPagerDuty()
  yield* released.put("Sink", { id: "pager", module: "pagerduty", config })
  yield* released.put("Route", { id: "pages", match: { severity: ["CRITICAL"] }, sinks: ["pager"] })
  const pages = () => events.filter((event) => event.event_action === "trigger")
  let expected = 0

  /** Waits for the next page, which must be the only new one. Returns the key of its incident. */
  const expectPage = Effect.fnUntraced(function* (text: string) {
    yield* sample
    const fresh = Effect.sync(() => pages().slice(expected))
    const [page, ...others] = yield* waitFor(`a page says ${text}`, fresh, (all) => all.length > 0)
    assert.include(page!.payload.summary, text)
    assert.deepStrictEqual(others, [])
    expected++
    return page!.dedup_key
  })
  return { open, expectPage }
})

export const testClusterWith = (release: Release): void =>
  it.live.skipIf(!isInHistory(release))(
    `${release} and today's server hand a ledger and a watch back and forth, and lose or repeat no payment or page`,
    () =>
      Effect.gen(function* () {
        const cluster = yield* startCluster(release)
        const { chain, contracts, released, current, sample, moveTo, untilOwner } = cluster
        const { due, credited, payAcross } = yield* addLedger(cluster)
        const { open, expectPage } = yield* addPager(cluster)
        const untilGuarded = (address: Address, preset: string) =>
          waitFor(
            `${preset} of ${address} is in effect`,
            Effect.andThen(Effect.delay(sample, 500), current.ask("{ monitors { id effectiveFrom { primary } } }")),
            ({ monitors }) =>
              monitors.some((one: any) => one.id.startsWith(`n-${idPart(address)}-${preset}`) && one.effectiveFrom),
          )

        const timelock = yield* wait(() => deployTimelock(chain))
        const wallets = (yield* wait(() => chain.client.getAddresses())).slice(-4)
        const addresses = [timelock.address, ...wallets].map((address) => ({ network: "n", address }))
        yield* released.put("Watch", { id: "w", addresses, presets: QUIET })
        yield* untilGuarded(timelock.address, "timelock-scheduled")
        for (const wallet of wallets) yield* untilGuarded(wallet, "funds-leaving")

        /** Has the network's owner page three times, and store a role holder, a waiting call and an open loss. */
        const attack = Effect.gen(function* () {
          const proposer = yield* wait(() => contracts.safe("1.4.1"))
          const role = keccak256(toHex("PROPOSER_ROLE"))
          yield* wait(() => contracts.send(timelock.address, "grantRole(bytes32,address)", role, proposer))
          yield* expectPage(`${shortHex(proposer)} got the role PROPOSER_ROLE`)
          // The grant makes the owner inspect the timelock, starting from what the other release has stored.
          yield* untilGuarded(proposer, "safe-changed")
          const call = yield* wait(() =>
            timelock.schedule({ to: timelock.address, data: callData("updateDelay(uint256)", 0n) }),
          )
          const incident = yield* expectPage("Would change the delay")
          const account = wallets.pop()!
          yield* wait(() => contracts.transact({ account, to: THIEF, value: parseEther("9000") }))
          yield* expectPage(`ETH is leaving ${shortHex(account)}`)
          return { proposer, call, incident }
        })

        let last = yield* attack
        /** Hands the network over. Its new owner must page for new attacks, and continue what the last owner has stored. */
        const continueAfter = Effect.fnUntraced(function* (handOver: Effect.Effect<unknown>) {
          const { proposer, call, incident } = last
          yield* payAcross(handOver)
          last = yield* attack
          assert.isTrue(open.has(incident))
          yield* Effect.andThen(wait(call.cancel), sample)
          yield* current.waitUntil("the cancelled call's incident is closed", () => !open.has(incident))
          const takeover = callData("addOwnerWithThreshold(address,uint256)", THIEF, 1n)
          yield* wait(() => contracts.execute(proposer, proposer, takeover))
          yield* expectPage(`AddedOwner on ${shortHex(proposer)}`)
        })

        yield* continueAfter(moveTo(current))

        // Releases before 0.9.0 do not derive the monitor of a Safe's calls, but must run it.
        const chat = yield* startReceiver()
        yield* current.put("Sink", { id: "chat", module: "webhook", config: { url: chat.origin } })
        yield* current.put("Route", { id: "warnings", match: { severity: ["WARNING"] }, sinks: ["chat"] })
        yield* untilGuarded(last.proposer, "control-changed-calls")
        yield* moveTo(released)
        yield* wait(() => contracts.execute(last.proposer, timelock.address, callData("getMinDelay()")))
        yield* current.waitUntil("the Safe's call is reported", () =>
          chat.requests.some(({ body }) => String(body).includes("control-changed-calls")),
        )
        yield* moveTo(current)

        // Release 0.7.0 does not know Maker's wards, but must run the monitor that today's server derives for them.
        const vault = yield* wait(() => contracts.deploy(standIns.Wards))
        yield* current.ask(`mutation { changeWatch(id: "w", add: [{ network: "n", address: "${vault}" }]) { id } }`)
        yield* untilGuarded(vault, "role-changed")
        const addWard = (ward: Address) =>
          Effect.andThen(
            wait(() => contracts.send(vault, "rely(address)", ward)),
            expectPage(`Rely on ${shortHex(vault)}`),
          )

        yield* continueAfter(moveTo(released))
        const inspectedAt = Effect.map(
          current.ask("{ watches { addresses { inspectedAt } } }"),
          ({ watches }) => watches[0].addresses.at(-1).inspectedAt,
        )
        const before = yield* inspectedAt
        yield* addWard(THIEF)
        yield* waitFor("the release has inspected the vault", inspectedAt, (at) => at !== before)
        for (const { ask } of [released, current])
          yield* waitFor("there is no fault", ask("{ faults { text } }"), ({ faults }) => faults.length === 0)

        yield* continueAfter(Effect.andThen(released.stop, untilOwner(current)))
        yield* addWard(CUSTOMER)
        assert.deepStrictEqual(credited(), due)
      }),
  )
