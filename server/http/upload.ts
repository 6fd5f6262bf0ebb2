import type { IncomingHttpHeaders } from "node:http"
import { type Caller, hasScope } from "../access/caller.ts"

/** An admin's request with this header may be as large as a whole folder of seeds. */
export const UPLOAD_HEADER = "blockwatcher-upload"

/**
 * The largest upload, which holds about two million addresses. The server needs several times this much memory for it.
 */
export const MAX_UPLOAD_BYTES = 100 * 2 ** 20

export const isUpload = (headers: IncomingHttpHeaders, caller: Caller): boolean =>
  UPLOAD_HEADER in headers && hasScope(caller, "admin")
