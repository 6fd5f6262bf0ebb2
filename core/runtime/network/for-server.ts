/* What `server` may import of this layer. */
export type { RecheckedMonitor, RecheckReport, UncheckedRange } from "./rereads/recheck/report.ts"
export { backfillAdvice, rewindCommand } from "./rewind-command.ts"
export { QuietRollbacks } from "./rollback-log.ts"
