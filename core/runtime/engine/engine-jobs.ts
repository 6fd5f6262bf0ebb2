import { Clock, Effect } from "effect"
import { silenceEnd } from "../../model/routing.ts"
import type { Deletions } from "./deletions.ts"
import { followPlugins } from "./plugin-reload.ts"
import { backgroundJob } from "../../plugin/background-job.ts"
import { applyProgress } from "../../definitions/catalog/resource-sync.ts"
import { CHECK_SECRETS_EVERY } from "../../definitions/sinks/secret-files.ts"
import { type EngineParts, retry } from "./apply.ts"
import { followHold, forgetNewDatabase } from "./hold-jobs.ts"
import { readSubscribers, reviewStandIn } from "./stand-in.ts"
import type { Writer } from "./writer.ts"

/** How often to poll for changes by other processes. */
const SYNC_EVERY = "1 second"

/** For how many monitors of other processes each poll reads the progress. */
const PROGRESS_PAGE = 500

/** The background jobs that keep the definitions in memory up to date. */
export const engineJobs = (parts: EngineParts, writer: Writer, deletions: Deletions) => {
  const { storage, catalog, sinks, supervisors } = parts
  const { isHeldByOther } = supervisors

  let progressAfter = ""
  /**
   * Reads the next page of progress of the monitors whose networks other processes run. An owner records progress
   * without changing the version of the resources, so the others must poll it.
   */
  const pollProgress = Effect.gen(function* () {
    const networks = [...catalog.networks.keys()].filter(isHeldByOther)
    if (networks.length === 0) return
    const page = yield* storage.monitorProgressPage(networks, { after: progressAfter, limit: PROGRESS_PAGE })
    progressAfter = page.length < PROGRESS_PAGE ? "" : page.at(-1)!.id
    applyProgress(catalog, page, isHeldByOther)
  })

  const useNewSecrets = (id: string) =>
    Effect.suspend(() => (sinks.handle(id).error === null ? sinks.rotate(id) : retry(parts, "sink", id)))

  const rotateSecrets = sinks.withNewSecrets.pipe(
    Effect.flatMap(Effect.forEach((id) => writer.withLock(useNewSecrets(id)))),
  )
  const watchSecrets = backgroundJob("check the secret files of sinks", rotateSecrets, { before: CHECK_SECRETS_EVERY })

  /**
   * Clears the trouble of each sink whose networks all run elsewhere. Such a sink makes no more attempts here, so its
   * alert would never end.
   */
  const clearTroubleOfMovedSinks = () => {
    if (!supervisors.networks().some(isHeldByOther)) return
    const here = new Set<string>()
    const elsewhere = new Set<string>()
    for (const [network, totals] of catalog.totals) {
      for (const id of totals.sinks.keys()) (isHeldByOther(network) ? elsewhere : here).add(id)
    }
    for (const id of elsewhere.difference(here)) sinks.handle(id).clearTrouble()
  }

  const expiredSilences = Effect.map(Clock.currentTimeMillis, (now) =>
    [...catalog.silences.all].flatMap(([id, { definition }]) => (silenceEnd(definition) <= now ? [id] : [])),
  )

  const deleteExpiredSilences = Effect.gen(function* () {
    const ids = yield* expiredSilences
    if (ids.length === 0) return
    yield* deletions.deleteRules({ deleteSilences: ids })
    for (const id of ids) yield* Effect.logInfo(`silence ${id} has expired`)
  })

  // They are looked up again under the lock, because one may be extended first.
  const expireSilences = Effect.flatMap(expiredSilences, (ids) =>
    ids.length === 0 ? Effect.void : writer.asServer(deleteExpiredSilences),
  )

  const followSubscribers = Effect.suspend(() => readSubscribers(parts)).pipe(
    Effect.andThen(writer.withLock(reviewStandIn(parts))),
  )

  const polling = { before: SYNC_EVERY } as const
  return [
    Effect.andThen(sinks.untilSecretFiles, watchSecrets),
    backgroundJob("apply the changes of other processes", writer.poll, polling),
    backgroundJob("follow the actions of other processes", followSubscribers, polling),
    backgroundJob("read the progress of other processes", pollProgress, polling),
    backgroundJob("clear the troubles of moved sinks", Effect.sync(clearTroubleOfMovedSinks), polling),
    backgroundJob("delete expired silences", expireSilences, polling),
    backgroundJob("end the time as a new database", forgetNewDatabase(parts, { isStart: false }), { before: "1 hour" }),
    followHold(parts),
    followPlugins(parts, writer),
  ]
}
