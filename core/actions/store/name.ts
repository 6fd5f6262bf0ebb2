export { RUNTIME_STORE as RUNTIME } from "../../storage/events.ts"
