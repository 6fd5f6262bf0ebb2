/* What `server` may import of this layer. */
export { withoutMarks } from "./marks.ts"
