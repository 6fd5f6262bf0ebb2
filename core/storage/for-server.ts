/* What `server` may import of this layer. */
export { attempt } from "./backup/error.ts"
export { isStandardInput, temporaryPlace, workFile } from "./backup/file.ts"
export type { Restored, RestoredNetwork } from "./backup/restore.ts"
export { deadLetterId } from "./dead-letter-id.ts"
export type { NotOwner, StorageError } from "./error.ts"
export { OUTBOX_SINK, recipientOfAction } from "./events.ts"
export { codeOfReason, isUnjudged, setAsideDetail, setAsideIn } from "./letter-reason.ts"
export type { OpenError } from "./open-error.ts"
export type { ActionOutcome } from "./operations/match-actions.ts"
export type { SetAsidePayment } from "./operations/set-aside/payments.ts"
export { databaseName, parseAddress, shownAddress } from "./postgres/address.ts"
export { ignoredSettings } from "./postgres/ignored-settings.ts"
export { layerPostgres } from "./postgres/layer.ts"
export { layerSqlite } from "./sqlite/layer.ts"
export type { DeliveryProgress, MatchDelivery, Storage, Unconfirmed } from "./storage.ts"

// These load MikroORM or a database's driver, which the commands that only ask a server never need.
export const loadBackupTime = () => import("./backup/time.ts")
export const loadMigrations = () => import("./migrations/index.ts")
export const loadPostgresBackups = () => import("./backup/postgres.ts")
export const loadRelease = () => import("./backup/release.ts")
export const loadRestore = () => import("./backup/restore.ts")
export const loadSqliteBackups = () => import("./backup/sqlite.ts")
