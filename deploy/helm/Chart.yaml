apiVersion: v2
name: themis
description: A cluster of Themis nodes with mutual TLS
version: 0.6.0
appVersion: 0.6.0
kubeVersion: '>=1.27.0-0'
