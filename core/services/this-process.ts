import { Context } from "effect"

/** Whether views and health leave out what other servers of a cluster know. Metrics do, or they would count it repeatedly. */
export const ThisProcessOnly = Context.Reference("blockwatcher/ThisProcessOnly", { defaultValue: () => false })
