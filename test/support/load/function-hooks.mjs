// Preloaded by each function that deployment.ts starts. Logs the process ID and crashes when the sink requests it.
import { subscribe } from 'node:diagnostics_channel'

console.log(`pid ${process.pid}`)
subscribe('http.client.response.finish', ({ response }) => {
  if (response.headers['x-crash'] !== undefined) {
    process.kill(process.pid, 'SIGKILL')
  }
})
