/** Warns through the process, because tests often silence the log, and runners hide that of a test which passes. */
export const warn = (text: string): void => process.emitWarning(text, "BlockwatcherTestWarning")
