/* `blockwatcher/testing`: runs a program's own options on chains that a test drives. docs/guides/testing.md shows how. */
import "../base/node-version.ts"

export { type StartedTest, startTest, TestKit } from "./kit.ts"
export { TestFailed } from "../services/trials/assert-monitor.ts"
export type { CrashPoint, TestOptions } from "./options.ts"
export type { TestChain } from "./steps.ts"
export { assertShapes } from "./shapes/assert.ts"
