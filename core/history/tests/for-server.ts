/* What `server` may import of this layer. */
export { isTestFile, readTestFile, type WrittenTest } from "./file.ts"
export { monitorOf, networkOf } from "./setting.ts"
export { listWith, type Problems, type TestSetting } from "./subject.ts"

/** Loads the runner, which needs a database and so MikroORM. Other commands only read the files of tests. */
export const loadTestRunner = () => import("./run.ts")
