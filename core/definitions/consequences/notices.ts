import { randomBytes } from "node:crypto"
import type { Notice, OwedNotice } from "../../model/notice.ts"
import { sinksOfRoutes } from "../../model/routing.ts"
import type { Catalog } from "../catalog/catalog.ts"

/**
 * The destinations that get notices: those that get faults, or else those of any route. A route that selects only what
 * is critical does not count.
 */
export const noticeDestinations = (catalog: Catalog): ReadonlyArray<string> => {
  const routes = Array.from(catalog.routes.all.values(), ({ definition }) => definition).filter(
    ({ match }) => match.severity?.some((severity) => severity !== "critical") ?? true,
  )
  const ofFaults = sinksOfRoutes(routes.filter(({ faults }) => faults === true)).filter(catalog.isDestination)
  return ofFaults.length > 0 ? ofFaults : sinksOfRoutes(routes).filter(catalog.isDestination)
}

/** What to store with the change that these notices tell of, at a time in ms. */
export const owedNotices = (
  catalog: Catalog,
  notices: ReadonlyArray<Notice>,
  time: number,
): ReadonlyArray<OwedNotice> =>
  notices.flatMap((notice) =>
    noticeDestinations(catalog).map((sink) => ({ id: randomBytes(32).toString("hex"), sink, time, notice })),
  )
