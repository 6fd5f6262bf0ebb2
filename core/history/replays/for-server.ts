/* What `server` may import of this layer. */
export { namesNothing } from "./selection.ts"
export { discardWarnings } from "./warning-texts.ts"
