import type { BlockTime } from "../../../core/model/block-time.ts"

/** A primary of this source is a time in ms, and has no hash. */
export const timeOf = (primary: number): BlockTime => ({ primary, hash: "0x", time: primary })
