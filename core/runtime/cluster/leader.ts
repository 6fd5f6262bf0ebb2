import { Clock, Effect } from "effect"
import { Signal } from "../../base/signal.ts"
import { isGone } from "../../storage/holder.ts"
import { type Placeable, plan, TOLERANCE } from "./assign-networks.ts"
import { candidatesFor, Parts } from "./local-server.ts"
import { Claim, Move, refusalFor } from "./messages.ts"
import type { Member } from "./remote-servers.ts"

const REBALANCING_MS = 10_000

/** Planned moves start one after another, so that a network does not wait while its new server starts many others. */
const PACE_MS = 50

/**
 * No planned move starts while this many networks are on their way to its target. A server that is sent more than it can
 * claim in time loses its reservations, and the networks go back and forth.
 */
const MAX_INCOMING = 8

/** How long a server is not given a network after a failed move to it. */
const AVOID_MS = 3_000

/**
 * Chooses the cluster's leader: the oldest server that answers, has the database and knows a network. While links are
 * cut there may be several. That is safe, because owners and leases check every move.
 */
const leaderOf = (members: ReadonlyArray<Member>): Member | undefined =>
  members
    .filter(({ present, networks }) => present && networks.size > 0)
    .toSorted((a, b) => a.since - b.since || (a.address < b.address ? -1 : 1))[0]

/** Returns one round of the leader, which starts the moves that are due. On other servers it does nothing. */
export const makeLeader = Effect.gen(function* () {
  const { self, leases, transport } = yield* Parts
  const scope = yield* Effect.scope
  /** The moves in progress. `startNow` starts one that is still delayed. */
  const moving = new Map<string, { readonly to: string; readonly startNow: Signal }>()
  /** Failed moves and claims, as `SERVER NETWORK`. A move may have failed because of its owner, so it rules out no claim. */
  const failed = { moves: new Set<string>(), claims: new Set<string>() }
  let lineup = ""
  let rebalancingUntil = 0

  const placeable = (id: string, load: number, members: ReadonlyArray<Member>): Placeable => {
    const target = moving.get(id)?.to
    if (target !== undefined) return { id, load, server: target, candidates: [] }
    const holder = leases.holderOf(id)
    const isAvoided = (address: string) =>
      failed.claims.has(`${address} ${id}`) || (holder !== null && failed.moves.has(`${address} ${id}`))
    const candidates = candidatesFor(id, members).filter((address) => !isAvoided(address))
    if (holder === null) return { id, load, server: null, candidates }
    const owner = members.find((member) => member.present && member.holder === holder)
    const report = owner?.networks.get(id)
    // Its owner is unreachable, stopping or outside the cluster.
    if (owner === undefined || report === undefined) return { id, load, server: holder, candidates: [] }
    const stays = isAvoided(owner.address) || (report.pinned && candidates.includes(owner.address))
    const reached = candidates.filter((address) => address === owner.address || owner.reaches.includes(address))
    return { id, load, server: owner.address, candidates: stays ? [] : reached }
  }

  const move = Effect.fnUntraced(
    function* (network: string, from: string | null, to: string) {
      const isClaim = from === null || leases.holderOf(network) === null
      const request = isClaim
        ? transport.ask(to, Claim, { network })
        : transport.ask(from, Move, { network, to, pin: false })
      const refusal = yield* request.pipe(
        Effect.catch((error) => Effect.succeed(refusalFor(error.message))),
        Effect.tap((answer) => (answer === null ? leases.untilNextRead : leases.refresh)),
        Effect.ensuring(Effect.sync(() => moving.delete(network))),
      )
      if (refusal === null) return
      const avoided = isClaim ? failed.claims : failed.moves
      avoided.add(`${to} ${network}`)
      leases.refreshSoon()
      yield* Effect.logDebug(`network ${network} was not moved to server ${to}: ${refusal.reason}`)
      yield* Effect.sleep(AVOID_MS)
      avoided.delete(`${to} ${network}`)
    },
    Effect.catchDefect((defect) => Effect.logError("moving a network failed; trying again", defect)),
  )

  return Effect.gen(function* () {
    const now = yield* Clock.currentTimeMillis
    // Its owner has stopped or crashed since the move was planned.
    for (const [id, { startNow }] of moving) if (leases.holderOf(id) === null) startNow.notify()
    // A crash on this host can be known before the connection breaks.
    const members = self.members().filter(({ holder }) => !isGone(holder))
    const current = members.map((one) => [one.holder, one.present, one.draining, one.networks.size, one.reaches]).join()
    if (current !== lineup) rebalancingUntil = now + REBALANCING_MS
    lineup = current
    if (leaderOf(members)?.holder !== self.holder) return
    const networks = [...self.entries.values()].map(({ id, load }) => placeable(id, load, members))
    if (now >= rebalancingUntil) {
      if (plan(networks, TOLERANCE.steady).size === 0) return
      rebalancingUntil = now + REBALANCING_MS
    }
    const moves = plan(networks, TOLERANCE.rebalancing)
    const incoming = new Map<string, number>()
    const count = (to: string) => incoming.set(to, (incoming.get(to) ?? 0) + 1)
    for (const { to } of moving.values()) count(to)
    let planned = 0
    for (const { id, server } of networks) {
      const to = moves.get(id)
      if (to === undefined) continue
      if (server !== null && (incoming.get(to) ?? 0) >= MAX_INCOMING) {
        rebalancingUntil = now + REBALANCING_MS
        continue
      }
      count(to)
      const startNow = new Signal()
      moving.set(id, { to, startNow })
      const delay = server === null ? Effect.void : startNow.wait(PACE_MS * planned++)
      yield* Effect.forkIn(Effect.andThen(delay, move(id, server, to)), scope)
    }
  })
})
