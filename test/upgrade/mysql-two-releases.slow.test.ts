import { testTwoReleases } from './support/two-releases.js'

testTwoReleases('mysql')
