import { randomBytes } from "node:crypto"
import { opensIncidents } from "../../flow/sinks/sink-handle.ts"
import type { Notice, PendingNotice } from "../../model/notice.ts"
import { sinksOfRoutes } from "../../model/routing.ts"
import type { Catalog } from "../catalog/catalog.ts"
import type { SinkRegistry } from "../sinks/sink-registry.ts"

/**
 * The destinations that get notices: those that get faults, or else those of any route. A route that selects only what
 * is critical does not count.
 *
 * A pager is sent only critical notices. So if faults go to pagers alone, the other routes get notices too.
 */
export const noticeDestinations = (catalog: Catalog, sinks: SinkRegistry): ReadonlyArray<string> => {
  const routes = Array.from(catalog.routes.all.values(), ({ definition }) => definition).filter(
    ({ match }) => match.severity?.some((severity) => severity !== "critical") ?? true,
  )
  const ofFaults = sinksOfRoutes(routes.filter(({ faults }) => faults === true)).filter(catalog.isDestination)
  const isChat = (sink: string) => {
    const handle = sinks.handle(sink)
    // A sink that could not be built may be a pager.
    return handle.runtime !== null && !opensIncidents(handle)
  }
  return ofFaults.some(isChat) ? ofFaults : sinksOfRoutes(routes).filter(catalog.isDestination)
}

/** What to store with the change that these notices tell of, at a time in ms. */
export const pendingNotices = (
  catalog: Catalog,
  sinks: SinkRegistry,
  notices: ReadonlyArray<Notice>,
  time: number,
): ReadonlyArray<PendingNotice> =>
  notices.flatMap((notice) => {
    const recipients = noticeDestinations(catalog, sinks)
    return recipients.map((sink) => ({ id: randomBytes(32).toString("hex"), sink, time, notice, recipients }))
  })
