/**
 * Follows what a balance sends to wallets of its own watch, for as long as its window.
 *
 * Invariants:
 * - A move counts only as far as the receiver's balance confirms it.
 * - Whatever leaves a wallet is first taken from what was moved there, however rich the wallet is.
 * - What cannot be read has left.
 */
import { BigInt as BigInts, Effect } from "effect"
import type { Chain, Reading } from "../../reading/chain.ts"
import type { StateRoute } from "../../routing/state-route.ts"
import type { Fork } from "../fork.ts"
import { hasMoves, heldOf, leftOf, type Move, movesIn, noteMoves } from "./stored.ts"
import { encodeSample } from "../sample.ts"
import { readingsIn, Step, valueIn } from "../step.ts"
import { AT_ONCE } from "../causes/changed-blocks.ts"
import { type Holding, holdingOf, Keepers, keyOf, type Payment } from "./wallets.ts"
import { totalOf } from "../causes/outflows.ts"
import { makePatience, withRetries } from "../causes/searches.ts"
import { type Series, TIMEOUT } from "../causes/trusted.ts"

/** Every sample stores them. Older ones count as falls. */
const MAX_MOVES = 200

/** What has left one keeper in a step, as far as no move has been charged with it yet. */
interface Account {
  readonly gain: bigint
  readonly received: bigint
  readonly toOthers: bigint
  readonly toKeepers: bigint
  readonly onward: ReadonlyArray<{ readonly into: string; value: bigint }>
  arrived: bigint
  charged: bigint
}

const timeOf = ({ after }: Step): number => after.block.timestamp ?? 0

const lose = (move: Move, value: bigint, step: Step): void => {
  if (value === 0n) return
  move.left += value
  move.leftAt = timeOf(step)
}

/** Empties a move, and returns what it held. */
const takeOut = ({ held }: Move): ReadonlyArray<readonly [string, bigint]> => {
  const entries = Object.entries(held)
  for (const [key] of entries) delete held[key]
  return entries
}

/** Returns a function that puts an amount of a move into a holding, and from there wherever it has gone in the step. */
const makeCarrier = (keepers: Keepers, own: Holding, step: Step) => {
  const accounts = new Map<string, Account>()
  const isInside = ({ into }: Payment) => into === keyOf(own) || keepers.has(into)
  const accountOf = Effect.fnUntraced(function* (key: string) {
    if (accounts.has(key)) return accounts.get(key)!
    const { gain, received, sent } = yield* keepers.turnoverOf(key, step)
    const onward = sent.filter(isInside).map(({ into, value }) => ({ into, value }))
    const [toKeepers, toOthers] = [totalOf(onward), totalOf(sent) - totalOf(onward)]
    accounts.set(key, { gain, received, toOthers, toKeepers, onward, arrived: 0n, charged: 0n })
    return accounts.get(key)!
  })
  return Effect.fnUntraced(function* (move: Move, into: string, amount: bigint, isNew: boolean) {
    const parts = [{ key: into, value: amount, arrives: isNew }]
    for (const { key, value, arrives } of parts) {
      if (key === keyOf(own)) continue
      if (!keepers.has(key)) {
        lose(move, value, step)
        continue
      }
      const account = yield* accountOf(key)
      if (arrives) account.arrived += value
      // The second also covers fees, forged logs, and transfers that logged nothing.
      const gone = BigInts.max(
        account.toOthers,
        BigInts.max(account.received, account.arrived) - account.gain - account.toKeepers,
      )
      const lost = BigInts.min(value, gone - account.charged)
      account.charged += lost
      lose(move, lost, step)
      let rest = value - lost
      for (const payment of account.onward) {
        const passed = BigInts.min(rest, payment.value)
        if (passed > 0n) parts.push({ key: payment.into, value: passed, arrives: true })
        payment.value -= passed
        rest -= passed
      }
      if (rest > 0n) move.held[key] = (move.held[key] ?? 0n) + rest
    }
  })
}

type Carry = ReturnType<typeof makeCarrier>

/** As with `trusted`, what went to others counts first, so that deposits which are passed on cannot cover a theft. */
const newMoves = Effect.fnUntraced(function* (keepers: Keepers, own: Holding, step: Step, carry: Carry) {
  if (step.fall <= 0n || !(yield* keepers.hasAnotherGained(own, step))) return []
  const sent = (yield* keepers.sentBy(own, step)) ?? []
  const inside = sent.filter(({ to, into }) => keepers.has(into) && !step.trusted.has(to))
  const { block } = step.before
  const balance = valueIn(step.before, step.read, step.request) as bigint
  const moves: Array<Move> = []
  for (const [receiver, payments] of Map.groupBy(inside, ({ to }) => to)) {
    const move = { block, balance, time: timeOf(step), receiver, held: {}, left: 0n, leftAt: 0 }
    yield* carry(move, payments[0]!.into, totalOf(payments), true)
    moves.push(move)
  }
  const toOthers = totalOf(sent.filter(({ to }) => !step.trusted.has(to))) - totalOf(inside) + leftOf(moves)
  let room = BigInts.max(0n, step.fall - toOthers - BigInt(step.finding("trusted") ?? 0))
  for (const move of moves) {
    for (const [key, value] of takeOut(move)) {
      if (room > 0n && value > 0n) move.held[key] = BigInts.min(room, value)
      room -= BigInts.min(room, value)
    }
  }
  return moves
})

/** Notes and stores the moves of the new samples of monitors that belong to a watch. It fails as `findTrusted` does. */
export const findKept = (
  chain: Chain,
  fork: Fork,
  routes: ReadonlyArray<StateRoute>,
  all: ReadonlyArray<Series>,
): Reading<void> => {
  const keepersOf = Keepers.among(chain, fork, routes)
  const attempt = makePatience(TIMEOUT)

  const follow = Effect.fnUntraced(function* ({ watched, custody }: StateRoute, own: Holding, step: Step) {
    const since = (step.before.block.timestamp ?? 0) - watched.window!
    const earlier = () =>
      movesIn(step.before, step.request, step.trusted).filter(
        ({ time, leftAt }) => Math.max(time + (watched.longWindow ?? 0), leftAt) > since,
      )
    const isFollowed = ({ time }: Move) => time > since
    const search = Effect.gen(function* () {
      const keepers = keepersOf(custody?.()?.watch, own.asset)
      const [moves, carry] = [earlier(), makeCarrier(keepers, own, step)]
      for (const move of moves.filter(isFollowed))
        for (const [key, value] of takeOut(move)) yield* carry(move, key, value, false)
      return [...moves, ...(yield* newMoves(keepers, own, step, carry))]
    })
    let moves = yield* attempt(withRetries(search))
    if (moves === null) {
      yield* fork.verify
      moves = earlier()
      for (const move of moves.filter(isFollowed)) for (const [, value] of takeOut(move)) lose(move, value, step)
    }
    return moves.filter((move) => heldOf([move]) + move.left > 0n).slice(-MAX_MOVES)
  })

  const followAll = Effect.fnUntraced(function* ({ history, due }: Series) {
    const route = due[0]?.route
    const own = route && holdingOf(route)
    const member = due.flatMap(({ complete }) => complete)[0]
    if (!own || member === undefined) return
    const first = due[0]!.sample.block.number
    const samples = [...history.before(first), ...due.map(({ sample }) => sample)]
    const readings = readingsIn(samples, member.key, route.watched.reads[own.index]!, own.request)
    for (const [i, { sample, reading }] of readings.slice(1).entries()) {
      if (sample.block.number < first) continue
      const step = new Step(route.watched, member, own.index, readings[i]!.reading, reading)
      const hasEarlier = movesIn(step.before, own.request, step.trusted).length > 0
      if (hasMoves(reading, own.request) || !(hasEarlier || (step.fall > 0n && route.custody?.()))) continue
      noteMoves(reading, own.request, yield* follow(route, own, step))
      yield* chain.answers.put([encodeSample(sample)])
    }
  })

  return Effect.forEach(all, followAll, { ...AT_ONCE, discard: true })
}
