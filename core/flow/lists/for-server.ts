/* What `server` may import of this layer. */
export { checkValues } from "./changes.ts"
export type { List } from "./list.ts"
