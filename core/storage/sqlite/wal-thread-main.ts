// The entry of the thread that copies the write-ahead log into the database. It answers each copy when it is done.
import { createRequire } from "node:module"
import { parentPort, workerData } from "node:worker_threads"
import type { Native } from "./native.ts"

// The server's own driver. A second copy of SQLite in the process would release the server's file locks.
const Database = createRequire(import.meta.resolve("@mikro-orm/sqlite"))("better-sqlite3")
const native: Native = new Database(workerData, { fileMustExist: true })
native.pragma("synchronous = FULL")

parentPort?.on("message", (request: "copy" | "close") => {
  if (request === "close") return parentPort?.close()
  try {
    native.pragma("wal_checkpoint(PASSIVE)")
  } catch {
    // The log is still complete. If the disk is full or failing, the server's writes report it.
  }
  parentPort?.postMessage(null, [])
})
