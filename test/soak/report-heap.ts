// Preloaded into the server. Resident memory swings by 100 MB with the heap's sizing, which would hide a slow leak.
setInterval(() => {
  gc!()
  const { heapUsed, external } = process.memoryUsage()
  process.send!(heapUsed + external)
}, 60_000).unref()
