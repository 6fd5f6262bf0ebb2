import { type Native, rows } from "./native.ts"

/** Pages per step, which keeps it to a few ms. */
const STEP = 128

/** This share of the file may stay free, because new rows would soon need the pages again. */
const SPARE = 0.1

const INCREMENTAL = 2

/** Prepares one step that returns free pages to the file system. The step returns whether another one is needed. */
export const makeReclaim = (native: Native): (() => boolean) => {
  const pragma = (name: string): number => rows<readonly [number]>(native, `PRAGMA ${name}`).get()![0]
  const isNeeded = () => pragma("freelist_count") > Math.max(STEP, SPARE * pragma("page_count"))
  if (pragma("auto_vacuum") !== INCREMENTAL) return () => false
  return () => {
    if (!isNeeded()) return false
    native.exec(`PRAGMA incremental_vacuum(${STEP})`)
    if (isNeeded()) return true
    // The file shrinks only at a checkpoint.
    native.pragma("wal_checkpoint(PASSIVE)")
    return false
  }
}
