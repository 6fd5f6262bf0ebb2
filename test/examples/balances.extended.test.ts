/*
 * Plays all that can repeat, retract or lose an item of the feed against the consumer of examples/balances, in an order
 * that a seed chooses. Most steps do not wait for the runtime or the consumer, so they hit them at any point.
 *
 * The balances must then equal the chain's, and nothing may stop the consumer. The example of 0.13.0 runs here too. For its
 * sake a rewind is repeated after a restore, and a network is deleted only once its items are read.
 */
import { DatabaseSync } from "node:sqlite"
import { assert, it } from "@effect/vitest"
import { Cause, Effect, Exit, Fiber } from "effect"
import { endOf, type StreamError } from "blockwatcher"
import { evmEvent } from "blockwatcher/plugins/evm-rpc"
import { followTransfers } from "../../examples/balances/follow.ts"
import { Ledger } from "../../examples/balances/ledger.ts"
import { transfers } from "../../examples/balances/transfers.ts"
import { SimulatedChain } from "../../server/devnet/simulated/chain.ts"
import { addressOf, transfer, TRANSFER } from "../../server/devnet/simulated/transfer.ts"
import { JOURNAL_DEPTH, NETWORK, startScene } from "../core/history/feed/stream-scene.ts"
import { casesOf, type Choices, choices } from "../support/seed.ts"
import { type DATABASES, describeEachDatabase } from "../support/suites/databases.ts"
import { waitFor, waitUntil } from "../support/wait.ts"

/** The first block of the network and of the example. */
const START = 1

/** Shares the feed with the example's monitor, so that the positions have holes. */
const otherMonitor = evmEvent({ id: "other", network: NETWORK, address: addressOf(1), event: TRANSFER, sinks: [] })

/** The balances that follow from the chain's logs, as "token holder amount". It shares no code with the example. */
const balancesOnChain = (chain: SimulatedChain): ReadonlyArray<string> => {
  const balances = new Map<string, bigint>()
  const add = (account: string, amount: bigint) => balances.set(account, (balances.get(account) ?? 0n) + amount)
  for (const { address, topics, data } of chain.fromGenesis.slice(START).flatMap((block) => block.logs)) {
    add(`${address} 0x${topics[1]!.slice(-40)}`, -BigInt(data))
    add(`${address} 0x${topics[2]!.slice(-40)}`, BigInt(data))
  }
  const held = [...balances].filter(([, amount]) => amount !== 0n)
  return held.map(([account, amount]) => `${account} ${amount}`).toSorted()
}

const shuffled = <A>(random: Choices, items: ReadonlyArray<A>): ReadonlyArray<A> =>
  items
    .map((item) => ({ item, order: random.next() }))
    .toSorted((a, b) => a.order - b.order)
    .map(({ item }) => item)

const play = Effect.fnUntraced(function* (database: (typeof DATABASES)[number], random: Choices, rounds: number) {
  const someTransfers = () =>
    Array.from({ length: random.between(0, 3) }, () =>
      transfer(random.between(1, 2), random.between(3, 5), random.between(6, 8), random.between(1, 1_000_000)),
    )
  const chain = new SimulatedChain().mine(START + 2 * JOURNAL_DEPTH, someTransfers)
  const scene = yield* startScene({ database, chain, start: START, monitors: [transfers, otherMonitor] })
  const tables = yield* Effect.acquireRelease(
    Effect.sync(() => new DatabaseSync(":memory:")),
    (opened) => Effect.sync(() => opened.close()),
  )
  const ledger = new Ledger(tables)
  const played: Array<string> = []
  let consumer: Fiber.Fiber<void, StreamError> | null = null
  let nextMarker = 100
  yield* scene.caughtUp
  let backup = { file: yield* scene.backUp, rewoundTo: Infinity }

  const assertNotFailed = (exit: Exit.Exit<void, StreamError> | undefined) => {
    if (exit === undefined || Exit.hasInterrupts(exit)) return
    assert.fail(`the consumer ended after ${played.join(", ")}: ${Exit.isFailure(exit) && Cause.pretty(exit.cause)}`)
  }

  const startConsumer = Effect.gen(function* () {
    consumer ??= yield* Effect.forkChild(scene.withFeed(followTransfers(ledger)))
  })

  const killConsumer = Effect.gen(function* () {
    if (consumer === null) return
    yield* Fiber.interrupt(consumer)
    assertNotFailed(consumer.pollUnsafe())
    consumer = null
  })

  const backfillEnded = waitFor(
    "no backfill runs",
    Effect.suspend(() => scene.resources().backfills),
    (backfills) => backfills.every(({ state }) => state !== "RUNNING"),
  )

  const backfill = Effect.gen(function* () {
    yield* scene.caughtUp
    yield* backfillEnded
    yield* scene.resources().backfillMonitor(transfers.id, { from: START })
  })

  const rewindTo = Effect.fnUntraced(function* (block: number) {
    yield* scene.caughtUp
    yield* scene.resources().rewindNetwork(NETWORK, endOf(block))
    backup.rewoundTo = Math.min(backup.rewoundTo, block)
  })

  /** Lets the consumer read the whole feed, which ends with a transfer to a new holder, and compares the balances. */
  const settle = Effect.gen(function* () {
    yield* startConsumer
    yield* backfillEnded
    const marker = nextMarker++
    chain.mine(1, [transfer(1, 3, marker, 1)])
    yield* waitUntil("the consumer has the newest transfer", () => {
      assertNotFailed(consumer?.pollUnsafe())
      return ledger.balances().some(({ holder }) => holder.toLowerCase() === addressOf(marker))
    })
    const balances = ledger.balances().map(({ token, holder, amount }) => `${token} ${holder} ${amount}`.toLowerCase())
    assert.deepStrictEqual(balances.toSorted(), balancesOnChain(chain), `after ${played.join(", ")}`)
    yield* scene.caughtUp
  })

  const backUp = Effect.map(scene.backUp, (file) => {
    backup = { file, rewoundTo: Infinity }
  })

  const restore = Effect.gen(function* () {
    yield* killConsumer
    yield* scene.restore(backup.file)
    if (backup.rewoundTo < Infinity) yield* rewindTo(backup.rewoundTo)
    yield* backfill
    yield* backfillEnded
    yield* backUp
  })

  const steps = {
    mine: Effect.sync(() => chain.mine(random.between(1, 4), someTransfers)),
    reorg: Effect.sync(() => {
      const depth = random.between(1, JOURNAL_DEPTH - 1)
      chain.reorg(depth, { length: depth + 1, logs: random.chance(0.3) ? "same" : someTransfers })
    }),
    killConsumer,
    crashBeforeCommit: Effect.gen(function* () {
      yield* killConsumer
      tables.exec("create trigger crash before insert on progress begin select raise(abort, 'crashed'); end")
      chain.mine(1, [transfer(2, 3, 6, 1)])
      const exit = yield* Effect.exit(scene.withFeed(followTransfers(ledger)))
      assert.match(Exit.isFailure(exit) ? Cause.pretty(exit.cause) : "", /crashed/)
      tables.exec("drop trigger crash")
    }),
    restart: Effect.andThen(killConsumer, scene.restart(Effect.sync(() => chain.mine(2, someTransfers)))),
    lateStart: Effect.gen(function* () {
      yield* killConsumer
      tables.exec("delete from balances; delete from counted; delete from progress")
    }),
    rewind: Effect.suspend(() => rewindTo(random.between(START - 1, chain.head.number - 1))),
    backfill,
    trimReadItems: Effect.andThen(settle, scene.trim),
    trimWhileDown: Effect.gen(function* () {
      yield* settle
      yield* killConsumer
      chain.mine(random.between(1, 2 * JOURNAL_DEPTH), someTransfers)
      yield* scene.caughtUp
      yield* scene.trim
    }),
    restore,
    // The consumer holds a dropped block that the backup has, and one that it lacks. Only a reset takes back the second.
    restoreAfterReorg: Effect.gen(function* () {
      yield* settle
      yield* backUp
      yield* settle
      yield* killConsumer
      chain.reorg(2, { length: 3, logs: someTransfers })
      yield* restore
    }),
    recreateNetwork: Effect.gen(function* () {
      yield* settle
      yield* killConsumer
      yield* scene.recreateNetwork
      backup.rewoundTo = START - 1
      yield* backfill
    }),
  }

  const names = Object.keys(steps) as ReadonlyArray<keyof typeof steps>
  const round = [...names, "mine", "reorg", "reorg", "reorg", "rewind"] as const
  for (const name of Array.from({ length: rounds }, () => shuffled(random, round)).flat()) {
    played.push(name)
    yield* steps[name]
    if (random.chance(0.7)) yield* startConsumer
    if (random.chance(0.5)) yield* scene.caughtUp
    if (random.chance(0.2)) yield* settle
  }
  yield* settle
  yield* killConsumer
})

describeEachDatabase("the balances of the example equal the chain's on %s", (database) => {
  for (const { stream, rounds } of casesOf(
    [{ stream: 1, rounds: 1 }],
    [2, 3, 4].map((stream) => ({ stream, rounds: 2 })),
  )) {
    it.live(`in order ${stream} of the steps`, () => play(database, choices(stream), rounds))
  }
})
