import { Effect, Metric, Schedule } from "effect"
import { candidatesFor, type Entry, Parts } from "./local-server.ts"
import { BETWEEN_OWNERS, Claim, Drain, Move, Prepare, type Refusal, refusalFor } from "./messages.ts"
import { moves } from "./metrics.ts"

/**
 * Lets a move or a drain wait about `ms` at most for a condition, and returns whether the condition holds. It counts
 * its polls, so a pause of the process does not use up the time.
 */
const eventually = (ms: number, condition: () => boolean): Effect.Effect<boolean> =>
  Effect.sync(condition).pipe(
    Effect.repeat({ until: (holds) => holds, schedule: Schedule.spaced(20), times: ms / 20 }),
    Effect.map(condition),
  )

const CLAIM_MS = 5_000

/** How long a drain waits while none of its networks is moving. */
const DRAIN_STALL_MS = 10_000

const refuse = (reason: string) => Effect.fail(refusalFor(reason))

const refusalOf = (work: Effect.Effect<unknown, Refusal>) =>
  Effect.match(work, { onSuccess: () => null, onFailure: (refusal) => refusal })

const agreed = (request: Effect.Effect<Refusal | null, Error>) =>
  Effect.matchEffect(request, {
    onFailure: ({ message }) => refuse(message),
    onSuccess: (refusal) => (refusal === null ? Effect.void : Effect.fail(refusal)),
  })

/** Answers the requests that move networks to and from this server. A handler fails with its refusal. */
export const answerMoves = Effect.gen(function* () {
  const { self, remotes, leases, transport } = yield* Parts
  const name = `server ${self.address}`
  const leaving = new Set<string>()

  const entryOf = (network: string): Effect.Effect<Entry, Refusal> => {
    const entry = self.entries.get(network)
    if (entry === undefined) return refuse(`${name} has not loaded it yet; try again`)
    return entry.local.isEnding() ? refuse(`${name} is stopping it`) : Effect.succeed(entry)
  }

  const isCandidate = (network: string) => candidatesFor(network, self.members()).includes(self.address)

  const prepare = Effect.fnUntraced(function* ({ network, pin }: typeof Prepare.request.Type) {
    if (pin) yield* eventually(CLAIM_MS, () => self.entries.has(network))
    const entry = yield* entryOf(network)
    if (self.isDraining())
      return yield* refuse(`${name} is drained or stopping; choose another server, or end its drain`)
    if (!leases.isPresent()) yield* leases.refresh
    if (!leases.isPresent()) return yield* refuse(`${name} cannot reach the database`)
    const obstacle = entry.local.obstacle()
    if (obstacle !== null && !isCandidate(network)) {
      return yield* refuse(`it cannot run on ${name}: ${obstacle}`)
    }
    entry.pinned = pin
    if (pin) self.announce()
  }, refusalOf)

  const claim = Effect.fnUntraced(
    function* ({ network }: typeof Claim.request.Type) {
      const entry = yield* entryOf(network)
      yield* Effect.acquireRelease(
        Effect.sync(() => entry.invitations++),
        () => Effect.sync(() => entry.invitations--),
      )
      yield* entry.changed.open
      const isTaken = () => leases.isPresent() && ![null, self.holder].includes(leases.holderOf(network))
      yield* Effect.raceFirst(
        eventually(CLAIM_MS, () => entry.local.isOwned() || entry.local.isEnding()),
        Effect.andThen(leases.untilNextRead, eventually(CLAIM_MS, isTaken)),
      )
      if (!entry.local.isOwned()) return yield* refuse(`${name} could not claim it; try again`)
    },
    Effect.scoped,
    refusalOf,
  )

  const move = Effect.fnUntraced(
    function* ({ network, to, pin }: typeof Move.request.Type) {
      const entry = yield* entryOf(network)
      if (!entry.local.isOwned() || leaving.has(network)) return yield* Effect.fail(BETWEEN_OWNERS)
      // The leader may have planned with an old report.
      if (!pin && entry.pinned && isCandidate(network)) return yield* refuse("it is pinned")
      yield* Effect.acquireRelease(
        Effect.sync(() => leaving.add(network)),
        () => Effect.sync(() => leaving.delete(network)),
      )
      yield* agreed(transport.ask(to, Prepare, { network, pin }))
      if (to === self.address) return
      if (pin) yield* remotes.refresh(to)
      const successor = remotes.all.get(to)?.member?.holder
      if (successor === undefined) return yield* refuse(`${name} is not connected to server ${to}; try again`)
      yield* Effect.annotateLogs(Effect.logInfo(`moving the network to server ${to}`), { network })
      yield* entry.local.handOver(successor)
      yield* Metric.update(moves, 1)
      yield* agreed(transport.ask(to, Claim, { network }))
    },
    Effect.scoped,
    refusalOf,
  )

  const drain = Effect.fnUntraced(function* ({ draining }: typeof Drain.request.Type) {
    const owned = () =>
      [...self.entries.values()]
        .filter(({ id, local }) => local.isOwned() || leases.holderOf(id) === self.holder)
        .map(({ id }) => id)
    if (!draining) {
      self.setDraining(false)
      return yield* Effect.logInfo("this server takes networks again")
    }
    yield* Effect.forEach(remotes.members(), ({ address }) => remotes.refresh(address), { concurrency: "unbounded" })
    const members = self.members()
    const stuck = owned().filter((id) => candidatesFor(id, members).every((address) => address === self.address))
    if (stuck.length > 0) {
      return yield* refuse(`no other server can take ${stuck.join(", ")}; start one that can, and try again`)
    }
    self.setDraining(true)
    yield* Effect.logInfo("draining this server: its networks move to the others")
    const isOver = () => !self.isDraining() || (owned().length === 0 && leaving.size === 0)
    for (let before = owned().length; !(yield* eventually(DRAIN_STALL_MS, isOver)); before = owned().length) {
      if (leaving.size > 0 || owned().length < before) continue
      return yield* refuse(`it still runs ${owned().join(", ")}, and moves them as soon as it can`)
    }
  }, refusalOf)

  yield* transport.on(Prepare, prepare)
  yield* transport.on(Claim, claim)
  yield* transport.on(Move, move)
  yield* transport.on(Drain, drain)
})
