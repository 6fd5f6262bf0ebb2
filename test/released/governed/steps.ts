import { Effect, Record } from "effect"
import { type Address, type Hex, zeroHash } from "viem"
import compiled from "../../support/contracts/Settings.json" with { type: "json" }
import { callData } from "../../support/standard-contracts.ts"
import { waitFor } from "../../support/wait.ts"
import { RECIPIENT as THIEF } from "../chain.ts"
import type { Program } from "../program.ts"
import { recordBlocks } from "../watches/chain.ts"
import { questionsTo, type StoredMatch } from "../watches/questions.ts"
import { type Services, startServices } from "../watches/services.ts"
import { type Contracts, NETWORK, PAGER, resourcesFor, WALLETS } from "./resources.ts"

/** The delay of the timelock, and the window of `funds-leaving`. */
const HOUR_SECONDS = 3600

const OPERATION = "address,uint256,bytes,bytes32,bytes32"

const isOfQueue = (monitor: string) => monitor.endsWith("timelock-scheduled")

const setFee = (fee: bigint) => callData("setFee(uint256)", fee)

/** What the steps do on the chain. Each waits until the network has read the block after its transaction. */
export const actsOn = (program: Program, services: Services, { token, timelock }: Contracts) => {
  const { contracts } = services
  const { matches, nextBlock } = questionsTo(program, services)
  const transact = (transaction: Parameters<typeof contracts.transact>[0]) =>
    Effect.tap(
      Effect.promise(() => contracts.transact(transaction)),
      nextBlock(),
    )
  /** Calls the timelock, and returns the match of its queue that follows, with the id of the operation. */
  const callTimelock = Effect.fnUntraced(function* (signature: string, ...args: ReadonlyArray<unknown>) {
    const { blockNumber, logs } = yield* transact({ to: timelock, data: callData(signature, ...args) })
    const isTold = ({ block, monitor }: StoredMatch) => block >= blockNumber && isOfQueue(monitor)
    // A call is judged in the background, and told by a later sample.
    const all = yield* waitFor(`${signature} is told`, Effect.andThen(nextBlock(), matches), (all) => all.some(isTold))
    return { ...all.find(isTold)!, operation: logs.at(-1)!.topics[1]! }
  })
  return {
    pay: (account: Address, to: Address, tokens: number) =>
      transact({ account, to: token, data: callData("transfer(address,uint256)", to, BigInt(tokens * 1e6)) }),
    schedule: (to: Address, data: Hex) =>
      callTimelock(`schedule(${OPERATION},uint256)`, to, 0n, data, zeroHash, zeroHash, BigInt(HOUR_SECONDS)),
    run: (to: Address, data: Hex) => callTimelock(`execute(${OPERATION})`, to, 0n, data, zeroHash, zeroHash),
    cancel: (operation: Hex) => callTimelock("cancel(bytes32)", operation),
  }
}

/** Starts a chain with a timelock, a pool that it owns, and 1,000 tokens each in the wallets `sender` and `savings`. */
export const startBeforeUpgrade = Effect.gen(function* () {
  const services = yield* startServices(NETWORK, PAGER, [])
  const { chain, contracts } = services
  const addresses = yield* Effect.promise(async (): Promise<Contracts> => {
    const token = await contracts.token()
    for (const wallet of [WALLETS.sender, WALLETS.savings])
      await contracts.send(token, "mint(address,uint256)", wallet, 1_000_000_000n)
    const timelock = await contracts.timelock()
    const pool = await contracts.deploy(compiled.Settings)
    await contracts.send(pool, "transferOwnership(address)", timelock)
    return { token, timelock, pool }
  })

  /** Fills the database, and returns what the steps after the upgrade need. Only the release runs this. */
  const fill = Effect.fnUntraced(function* (program: Program) {
    const { matches, levels, nextBlock, untilInspected, untilMatch } = questionsTo(program, services)
    const { pay, schedule } = actsOn(program, services, addresses)
    // This monitor comes last, because it waits for a backtest.
    yield* waitFor("the queue has its monitor", levels, (all) => Object.keys(all).some(isOfQueue))
    yield* untilInspected("2026-01-01")

    // A loss of 19 % is just too small for a warning.
    yield* pay(WALLETS.savings, THIEF, 190)
    yield* nextBlock(HOUR_SECONDS)

    const harmful = yield* schedule(addresses.timelock, callData("updateDelay(uint256)", 0n))
    const harmless = yield* schedule(addresses.pool, setFee(7n))
    yield* untilMatch("the harmful call pages", ({ id, delivery }) => id === harmful.id && delivery === "DELIVERED")

    yield* pay(WALLETS.sender, THIEF, 190)
    yield* pay(WALLETS.sender, WALLETS.receiver, 810)
    yield* nextBlock()
    return {
      addresses,
      blocks: yield* Effect.promise(() => recordBlocks(chain.anvil)),
      calls: { harmful, harmless },
      matches: yield* matches,
      paged: yield* services.paged,
    }
  })
  return { ...services, resources: resourcesFor(addresses), fill }
})

type Filled = Effect.Success<ReturnType<Effect.Success<typeof startBeforeUpgrade>["fill"]>>

/** What the API shows of the given ABI and the waiting calls before any network starts. */
export const read = Effect.fnUntraced(function* ({ ask }: Program) {
  const { watch, alerts } = yield* ask(`{
    watch(id: "governed") { addresses { name abi } }
    alerts(network: "${NETWORK}") { edges { node { id monitor event alert { id since status incident } } } }
  }`)
  return [watch.addresses, alerts.edges].flat().map((row) => JSON.stringify(row))
})

/** Starts the recorded chain again, on which both calls still wait. */
export const startAfterUpgrade = Effect.fnUntraced(function* ({ addresses, blocks, calls }: Filled) {
  const services = yield* startServices(NETWORK, PAGER, blocks)

  /**
   * Steals 320 of the 810 tokens in `receiver` and in `savings`, and returns the severities of each wallet's alarms. By
   * itself, such a theft only warns. It pages together with the 190 tokens whose loss the release has stored.
   */
  const rob = Effect.fnUntraced(function* (program: Program) {
    const { matches, nextBlock } = questionsTo(program, services)
    const { pay } = actsOn(program, services, addresses)
    yield* Effect.andThen(nextBlock(), nextBlock())
    const matchesBefore = yield* matches
    for (const wallet of [WALLETS.receiver, WALLETS.savings]) yield* pay(wallet, THIEF, 320)

    const { watch } = yield* program.ask(`{ watch(id: "wallets") { addresses { name monitors { id } } } }`)
    const alarms = Effect.map(matches, (all) => all.filter(({ monitor }) => monitor.includes("funds-leaving")))
    const losses = yield* waitFor("each wallet has an alarm", alarms, ({ length }) => length >= Record.size(WALLETS))
    const severities = Record.map(WALLETS, (_, wallet) => {
      const { monitors } = watch.addresses.find(({ name }: any) => name === wallet)
      return losses
        .filter(({ monitor }) => monitors.some(({ id }: any) => id === monitor))
        .map(({ severity }) => severity)
    })
    return { matchesBefore, severities }
  })

  /** Cancels one call, runs the other and schedules a third. It needs the daily inspection that `watches/` skips to. */
  const endCalls = Effect.fnUntraced(function* (program: Program) {
    const { matches, nextBlock, untilInspected } = questionsTo(program, services)
    const { cancel, run, schedule } = actsOn(program, services, addresses)
    yield* untilInspected("2026-01-03T12")
    const whileWaiting = yield* matches

    yield* cancel(calls.harmful.operation)
    const paged = yield* waitFor("the pager closes an incident", services.paged, (all) =>
      all.some((request) => request.startsWith("resolve")),
    )
    yield* nextBlock(HOUR_SECONDS)
    yield* run(addresses.pool, setFee(7n))
    const ended = yield* matches
    const settings = ended.map(({ monitor }) => monitor).filter((monitor) => monitor.includes("setting-changed"))

    const { id } = yield* schedule(addresses.pool, setFee(8n))
    const { match } = yield* program.ask(`{ match(id: "${id}") { message { text } } }`)
    const newCallText: string = match.message.text
    return { whileWaiting, ended, paged, settings, newCallText }
  })
  return { ...services, rob, endCalls }
})
