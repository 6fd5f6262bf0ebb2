/** The code of each error of the services, by its tag. `NotReplayable` has a code of its own. */
export const errorCodes = {
  Refused: "INVALID",
  Conflict: "CONFLICT",
  NotFound: "NOT_FOUND",
  StalePosition: "STALE_POSITION",
  InvalidPosition: "INVALID_POSITION",
  NotOwner: "NOT_OWNER",
  StorageError: "STORAGE_UNAVAILABLE",
  SourceUnavailable: "SOURCE_UNAVAILABLE",
  SourceRefused: "SOURCE_REFUSED",
  ActionNotFound: "NOT_FOUND",
  DeliveryNotFound: "NOT_FOUND",
  DeliveryRefused: "CONFLICT",
  InvalidCursor: "INVALID_POSITION",
  RepairRefused: "CONFLICT",
  ResultInvalid: "INVALID",
  StoreFailed: "STORAGE_UNAVAILABLE",
} as const
