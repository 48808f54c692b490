#!/usr/bin/env node
import { startCli } from '../src/cli/start.js'

await startCli()
