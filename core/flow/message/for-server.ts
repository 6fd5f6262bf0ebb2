/* What `server` may import of this layer. */
export { parsePublicUrl, PublicUrl } from "./console-links.ts"
