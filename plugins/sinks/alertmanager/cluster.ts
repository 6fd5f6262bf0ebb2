import { Clock, Deferred, Effect, Result } from "effect"
import { BoundedMap } from "../../../core/base/bounded-map.ts"
import { backgroundJob, counted, type DeliveryError, Transient } from "../../../core/plugin/index.ts"
import type { Posted } from "./alert.ts"
import type { Member } from "./member.ts"

/** How long the other members may take once one has the alerts. */
const GRACE_MS = 2_000
const CATCH_UP_MS = 10_000
const MAX_MISSED = 10_000

const identityOf = ({ labels }: Posted): string => JSON.stringify(labels, Object.keys(labels).toSorted())

/** One failure for all members. It is final or `blocked` only if that of each member is. */
const failureOfAll = (failures: ReadonlyArray<DeliveryError>): DeliveryError => {
  const first = failures[0]!
  if (first._tag !== "Transient" && failures.every(({ _tag }) => _tag === first._tag)) return first
  return new Transient({
    reason: failures.map(({ reason }) => reason).join(". "),
    blocked: failures.every((failure) => failure._tag === "Transient" && failure.blocked),
  })
}

/**
 * Returns a function that posts to all members, and succeeds if one accepts. Members do not tell each other about
 * alerts, so one that missed an ending would keep notifying: it gets that ending later. A refresh brings what is firing.
 */
export const makeCluster = Effect.fnUntraced(function* (members: ReadonlyArray<Member>) {
  const states = members.map((member) => ({
    member,
    missed: new BoundedMap<string, Posted>(MAX_MISSED),
    isFailing: false,
  }))

  const catchUp = Effect.fnUntraced(function* ({ member, missed }: (typeof states)[number]) {
    const endings = [...missed]
    yield* member.post(endings.map(([, ending]) => ending))
    for (const [identity, ending] of endings) if (missed.get(identity) === ending) missed.delete(identity)
  })

  for (const state of states.length > 1 ? states : []) {
    const { member, missed } = state
    yield* Effect.addFinalizer(() =>
      missed.size === 0
        ? Effect.void
        : Effect.logWarning(
            `${member.name} missed the end of ${counted(missed.size, "alert")}; restart it if it shows an alert that has ended`,
          ),
    )
    // A member that is down is logged with the next post.
    const send = Effect.ignore(catchUp(state))
    yield* Effect.forkScoped(
      backgroundJob("send the endings that an alertmanager missed", send, { before: CATCH_UP_MS }),
    )
  }

  return Effect.fnUntraced(function* (alerts: ReadonlyArray<Posted>) {
    if (alerts.length === 0) return
    const now = new Date(yield* Clock.currentTimeMillis).toISOString()
    const accepted = yield* Deferred.make<void>()
    const tooSlow = ({ name }: Member) =>
      Deferred.await(accepted).pipe(
        Effect.andThen(Effect.sleep(GRACE_MS)),
        Effect.andThen(Effect.fail(new Transient({ reason: `${name} is slow to answer` }))),
      )
    const results = yield* Effect.forEach(
      members,
      (member) =>
        member
          .post(alerts)
          .pipe(
            Effect.andThen(Deferred.succeed(accepted, undefined)),
            Effect.raceFirst(tooSlow(member)),
            Effect.result,
          ),
      { concurrency: "unbounded" },
    )
    if (results.every(Result.isFailure)) return yield* failureOfAll(results.map(({ failure }) => failure))

    for (const [i, state] of states.entries()) {
      const result = results[i]!
      const isFailing = Result.isFailure(result)
      for (const alert of isFailing || state.missed.size > 0 ? alerts : []) {
        state.missed.delete(identityOf(alert))
        if (isFailing && alert.endsAt <= now) state.missed.set(identityOf(alert), alert)
      }
      if (isFailing === state.isFailing) continue
      state.isFailing = isFailing
      yield* isFailing
        ? Effect.logWarning(`alerts reach only the other members: ${result.failure.reason}`)
        : Effect.logInfo(`${state.member.name} accepts alerts again`)
    }
  })
})
