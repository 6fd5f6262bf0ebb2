import { Effect, Exit, Scope } from "effect"
import { afterAll, afterEach, assert, beforeAll } from "vitest"
import { type ConsoleOptions, startConsole, type TestConsole } from "./support/start.ts"

export * from "./support/cards.ts"
export * from "./support/keyboard.ts"
export * from "./support/looks.ts"
export * from "./support/start.ts"

/**
 * One runtime, server and browser for the tests of a file or `describe`. The result is filled before the first test.
 * After each test, its pages are closed, and it fails if they had troubles.
 *
 * @param options or an effect that starts what they need, such as a node, for as long as the tests run
 */
export const useConsole = (
  options: ConsoleOptions | Effect.Effect<ConsoleOptions, unknown, Scope.Scope> = {},
): TestConsole => {
  const app = {} as TestConsole
  const scope = Scope.makeUnsafe()
  const start = Effect.flatMap(Effect.isEffect(options) ? options : Effect.succeed(options), startConsole)
  beforeAll(async () => void Object.assign(app, await Effect.runPromise(Scope.provide(start, scope))))
  afterEach(async () => {
    await Promise.all(app.context.pages().map((page) => page.close()))
    assert.deepEqual(app.takeTroubles(), [])
  })
  afterAll(() => Effect.runPromise(Scope.close(scope, Exit.void)))
  return app
}
