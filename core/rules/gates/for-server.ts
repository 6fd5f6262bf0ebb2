/* What `server` may import of this layer. */
export { resolveGate } from "./resolve-gate.ts"
