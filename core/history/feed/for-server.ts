/* What `server` may import of this layer. */
export type { FeedItem, FeedListener, FeedWarning } from "./item.ts"
export type { DeliveredMatch } from "./lookups.ts"
export type { SeverityCount } from "./match-counts.ts"
export { MAX_PAGE_SIZE } from "./page-size.ts"
export { searchProblem } from "./search-term.ts"
export { awaitSlice, TimeSlices } from "./time-slices.ts"
