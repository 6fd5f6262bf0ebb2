import { TestFailed } from "../services/trials/assert-monitor.ts"

export { TestFailed }

/** The failure of a test, with one line for each message. */
export const testFailed = (...messages: ReadonlyArray<string>): TestFailed =>
  new TestFailed({ problems: messages.map((message) => ({ path: "", message })) })
