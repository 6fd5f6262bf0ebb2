export type {
  CrashPoint,
  StartedTest,
  TestChain,
  TestKit,
  TestOptions,
  assertShapes,
  startTest,
} from "blockwatcher/testing"
