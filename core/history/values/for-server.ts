/* What `server` may import of this layer. */
export type { MemberValues, ValuePoint, ValueSeries } from "./describe.ts"
